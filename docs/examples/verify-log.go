// Verifies a proof, or that a log extends an earlier checkpoint, with the packages of Go's checksum database.
// docs/other-languages.md explains the steps.
//
//	verify-log POLICY proof FILE
//	verify-log POLICY since FILE URL     URL is such as http://localhost:8001/v1/log
package main

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"strconv"
	"strings"

	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"
)

func check(err error) {
	if err != nil {
		log.Fatal("verification failed: ", err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func require(holds bool, why string) {
	if !holds {
		check(errors.New(why))
	}
}

// witness verifies the cosignatures of c2sp.org/tlog-cosignature, which the package note does not know.
type witness struct {
	name string
	id   uint32
	key  ed25519.PublicKey
}

func (w witness) Name() string    { return w.name }
func (w witness) KeyHash() uint32 { return w.id }
func (w witness) Verify(text, signature []byte) bool {
	if len(signature) != 8+ed25519.SignatureSize {
		return false
	}
	signed := fmt.Sprintf("cosignature/v1\ntime %d\n%s", binary.BigEndian.Uint64(signature), text)
	return ed25519.Verify(w.key, []byte(signed), signature[8:])
}

// openCheckpoint needs a signature of the log, and the quorum of the policy's one group.
func openCheckpoint(policy string, checkpoint []byte) tlog.Tree {
	var logs, witnesses []note.Verifier
	quorum := 0
	for _, line := range strings.Split(policy, "\n") {
		switch words := strings.Split(line, " "); words[0] {
		case "#":
			if strings.HasPrefix(line, "# This rests on the restart") {
				log.Print(line[2:])
			}
		case "log":
			logs = append(logs, must(note.NewVerifier(words[1])))
		case "witness":
			parts := strings.SplitN(words[2], "+", 3)
			key := must(base64.StdEncoding.DecodeString(parts[2]))
			id := sha256.Sum256(append([]byte(parts[0]+"\n"), key...))
			witnesses = append(witnesses, witness{parts[0], binary.BigEndian.Uint32(id[:]), key[1:]})
		case "group":
			quorum = must(strconv.Atoi(words[2]))
		}
	}
	signed := must(note.Open(checkpoint, note.VerifierList(logs...)))
	cosigned := must(note.Open(checkpoint, note.VerifierList(witnesses...)))
	require(len(cosigned.Sigs) >= quorum, "too few cosignatures")
	lines := strings.Split(signed.Text, "\n")
	require(lines[0] == signed.Sigs[0].Name, "the checkpoint has another origin")
	return tlog.Tree{N: must(strconv.ParseInt(lines[1], 10, 64)), Hash: must(tlog.ParseHash(lines[2]))}
}

func verifyProof(policy, proof string) {
	head, checkpoint, _ := strings.Cut(proof, "\n\n")
	lines := strings.Split(head, "\n")
	require(len(lines) >= 3 && lines[0] == "c2sp.org/tlog-proof@v1", "this is no proof")
	extra := must(base64.StdEncoding.DecodeString(strings.TrimPrefix(lines[1], "extra ")))
	require(len(extra) > 52, "the proof has no envelope")
	entry, envelopeHash := extra[:52], sha256.Sum256(extra[52:])
	require(bytes.Equal(entry[20:], envelopeHash[:]), "the envelope is not that of the entry")
	index := must(strconv.ParseInt(strings.TrimPrefix(lines[2], "index "), 10, 64))
	var path tlog.RecordProof
	for _, line := range lines[3:] {
		path = append(path, must(tlog.ParseHash(line)))
	}
	tree := openCheckpoint(policy, []byte(checkpoint))
	check(tlog.CheckRecord(path, tree.N, tree.Hash, index, tlog.RecordHash(entry)))
	fmt.Printf("block %d, index %d\n", binary.BigEndian.Uint64(entry), binary.BigEndian.Uint32(entry[8:]))
}

func get(url string) []byte {
	response := must(http.Get(url))
	defer response.Body.Close()
	require(response.StatusCode == 200, url+": "+response.Status)
	return must(io.ReadAll(io.LimitReader(response.Body, 1<<20)))
}

// tiles is the URL of a log. The package tlog puts the height of its tiles into their paths, and C2SP does not.
type tiles string

func (tiles) Height() int                     { return 8 }
func (tiles) SaveTiles([]tlog.Tile, [][]byte) {}
func (url tiles) ReadTiles(wanted []tlog.Tile) (data [][]byte, err error) {
	for _, tile := range wanted {
		data = append(data, get(string(url)+"/"+strings.Replace(tile.Path(), "tile/8/", "tile/", 1)))
	}
	return data, nil
}

func verifySince(policy string, checkpoint []byte, url string) {
	earlier, later := openCheckpoint(policy, checkpoint), openCheckpoint(policy, get(url+"/checkpoint"))
	require(later.N >= earlier.N, "the log has become shorter")
	proof := must(tlog.ProveTree(later.N, earlier.N, tlog.TileHashReader(later, tiles(url))))
	check(tlog.CheckTree(proof, later.N, later.Hash, earlier.N, earlier.Hash))
	fmt.Printf("the log has grown from %d to %d entries\n", earlier.N, later.N)
}

func main() {
	log.SetFlags(0)
	switch args := os.Args[1:]; {
	case len(args) == 3 && args[1] == "proof":
		verifyProof(string(must(os.ReadFile(args[0]))), string(must(os.ReadFile(args[2]))))
	case len(args) == 4 && args[1] == "since":
		verifySince(string(must(os.ReadFile(args[0]))), must(os.ReadFile(args[2])), args[3])
	default:
		log.Fatal("usage: verify-log POLICY proof FILE | verify-log POLICY since FILE URL")
	}
}
