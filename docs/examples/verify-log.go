// Verifies a proof, or that a log extends an earlier checkpoint, with the packages of Go's checksum database.
// docs/other-languages.md explains the steps. It undoes the line ends and blanks that editors change, and no other damage.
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

// The first byte of an Ed25519 key says how it signs.
const logType, witnessType = 1, 4

// require ends the program with one of the reasons of docs/audit-log.md.
func require(holds bool, reason string, why ...any) {
	if !holds {
		log.Fatalf("verification failed: %s (%s)", fmt.Sprint(why...), reason)
	}
}

// parsed is for the results of parsers.
func parsed[T any](value T, err error) T {
	require(err == nil, "damaged", err)
	return value
}

// fetched is for what comes from an orderer. An error says nothing about the file.
func fetched[T any](value T, err error) T {
	require(err == nil, "unproven", err)
	return value
}

func readText(file string) string {
	content, err := os.ReadFile(file)
	if err != nil {
		log.Fatal(err)
	}
	lines := strings.Split(strings.TrimSpace(strings.TrimPrefix(string(content), "\ufeff")), "\n")
	for row, line := range lines {
		lines[row] = strings.TrimSpace(line)
	}
	return strings.Join(lines, "\n") + "\n"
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

type group struct {
	name      string
	threshold int
	members   []string
}

// policy is one of c2sp.org/tlog-policy. Each group comes after its members.
type policy struct {
	logs      []note.Verifier
	witnesses map[string]witness
	groups    []group
	quorum    string
}

// parseKey returns the name, and the key after a byte for its type.
func parseKey(text string) (string, []byte) {
	parts := strings.SplitN(text, "+", 3)
	require(len(parts) == 3 && parts[2] != "", "damaged", "a key of the policy is not name+ID+key")
	key := parsed(base64.StdEncoding.DecodeString(parts[2]))
	if key[0] == logType || key[0] == witnessType {
		isWhole := len(key) == 1+ed25519.PublicKeySize && parts[1] == fmt.Sprintf("%08x", keyID(parts[0], key))
		require(isWhole, "damaged", "a key of the policy does not match its name and ID")
	}
	return parts[0], key
}

func keyID(name string, key []byte) uint32 {
	hash := sha256.Sum256(append([]byte(name+"\n"), key...))
	return binary.BigEndian.Uint32(hash[:])
}

func (p *policy) addLog(name string, key []byte) {
	p.logs = append(p.logs, parsed(note.NewVerifier(parsed(note.NewEd25519VerifierKey(name, key)))))
}

// parsePolicy refuses every line that it cannot evaluate. Keys of other types than Ed25519 count as absent.
func parsePolicy(text string) policy {
	p := policy{witnesses: map[string]witness{}}
	// What is listed twice would count twice.
	defined, members, keys := map[string]bool{}, map[string]bool{}, map[string]bool{}
	for row, line := range strings.Split(text, "\n") {
		expect := func(holds bool, what string) { require(holds, "damaged", "line ", row+1, " of the policy ", what) }
		addOnce := func(set map[string]bool, item string) {
			expect(!set[item] && item != "none", "repeats a name, a member or a key")
			set[item] = true
		}
		switch words := strings.Fields(line); {
		case strings.HasPrefix(line, "# This rests on the restart"):
			log.Print(line[2:])
		case len(words) == 0 || words[0][0] == '#':
		case words[0] == "log" && (len(words) == 2 || len(words) == 3):
			if name, key := parseKey(words[1]); key[0] == logType {
				p.addLog(name, key[1:])
			}
		case words[0] == "witness" && (len(words) == 3 || len(words) == 4):
			addOnce(defined, words[1])
			if name, key := parseKey(words[2]); key[0] == witnessType {
				addOnce(keys, string(key))
				p.witnesses[words[1]] = witness{name, keyID(name, key), key[1:]}
			}
		case words[0] == "group" && len(words) >= 4:
			g := group{words[1], map[string]int{"any": 1, "all": len(words) - 3}[words[2]], words[3:]}
			if g.threshold == 0 {
				g.threshold, _ = strconv.Atoi(words[2])
			}
			expect(g.threshold >= 1 && g.threshold <= len(g.members), "has an invalid threshold")
			for _, member := range g.members {
				expect(defined[member], "has a member that no earlier line defines")
				addOnce(members, member)
			}
			addOnce(defined, g.name)
			p.groups = append(p.groups, g)
		case words[0] == "quorum" && len(words) == 2:
			expect(p.quorum == "" && (defined[words[1]] || words[1] == "none"), "names a second or an unknown quorum")
			p.quorum = words[1]
		default:
			expect(false, "is not a log, a witness, a group or the quorum")
		}
	}
	require(len(p.logs) > 0 && p.quorum != "", "damaged", "the policy lacks a log or the quorum")
	return p
}

// hasSigned ends the program if the note has an invalid signature in the name of this key.
func hasSigned(checkpoint string, key note.Verifier) bool {
	_, err := note.Open([]byte(checkpoint), note.VerifierList(key))
	_, isUnsigned := err.(*note.UnverifiedNoteError)
	_, isInvalid := err.(*note.InvalidSignatureError)
	require(!isInvalid || strings.HasSuffix(checkpoint, "=\n"), "damaged", "the last signature is cut off")
	require(!isInvalid, "forged", err)
	require(err == nil || isUnsigned, "damaged", err)
	return err == nil
}

// openCheckpoint needs a signature of the log, and the cosignatures of the quorum.
func (p policy) openCheckpoint(checkpoint string) tlog.Tree {
	lines := strings.Split(checkpoint, "\n")
	require(len(lines) > 4, "damaged", "the checkpoint is cut off")
	origin := lines[0]
	tree := tlog.Tree{N: parsed(strconv.ParseInt(lines[1], 10, 64)), Hash: parsed(tlog.ParseHash(lines[2]))}
	isNamed, isSigned := false, false
	for _, key := range p.logs {
		isNamed = isNamed || key.Name() == origin
	}
	require(isNamed, "other-chain", "the checkpoint names another log than the policy")
	satisfied := map[string]bool{"none": true}
	for name, key := range p.witnesses {
		satisfied[name] = hasSigned(checkpoint, key)
		// In checkpoints of earlier versions, only the key of the serving orderer has signed for the log.
		if strings.HasPrefix(key.name, "verbatim/orderer/") {
			p.addLog(origin, key.key)
		}
	}
	for _, key := range p.logs {
		isSigned = key.Name() == origin && hasSigned(checkpoint, key) || isSigned
	}
	for _, g := range p.groups {
		count := 0
		for _, member := range g.members {
			if satisfied[member] {
				count++
			}
		}
		satisfied[g.name] = count >= g.threshold
	}
	require(isSigned && satisfied[p.quorum], "unproven",
		"the checkpoint lacks the log's signature or a quorum. It is for other orderers, or cut off, or forged: ",
		"`verbatim get policy --for FILE` prints the policy that fits, if there is one")
	return tree
}

func verifyProof(p policy, proof string) {
	head, checkpoint, _ := strings.Cut(proof, "\n\n")
	lines := strings.Split(head, "\n")
	require(len(lines) >= 3 && lines[0] == "c2sp.org/tlog-proof@v1", "damaged", "this is no proof")
	extra := parsed(base64.StdEncoding.DecodeString(strings.TrimPrefix(lines[1], "extra ")))
	index := parsed(strconv.ParseInt(strings.TrimPrefix(lines[2], "index "), 10, 64))
	var path tlog.RecordProof
	for _, line := range lines[3:] {
		path = append(path, parsed(tlog.ParseHash(line)))
	}
	require(len(extra) > 52, "unproven", "the proof has no envelope")
	entry, envelopeHash := extra[:52], sha256.Sum256(extra[52:])
	require(bytes.Equal(entry[20:], envelopeHash[:]), "forged", "the envelope is not that of the entry")
	tree := p.openCheckpoint(checkpoint)
	err := tlog.CheckRecord(path, tree.N, tree.Hash, index, tlog.RecordHash(entry))
	require(err == nil, "forged", err)
	fmt.Printf("block %d, index %d\n", binary.BigEndian.Uint64(entry), binary.BigEndian.Uint32(entry[8:]))
}

func get(url string) []byte {
	response := fetched(http.Get(url))
	defer response.Body.Close()
	require(response.StatusCode == 200, "unproven", url, ": ", response.Status)
	return fetched(io.ReadAll(io.LimitReader(response.Body, 1<<20)))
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

// verifySince asks one orderer, which may lag or lie. `verbatim verify chain --since` asks all, and knows the restarts.
func verifySince(p policy, checkpoint string, url string) {
	earlier, later := p.openCheckpoint(checkpoint), p.openCheckpoint(string(get(url+"/checkpoint")))
	require(later.N >= earlier.N, "unproven", "the log has become shorter: history was replaced, or this orderer lags")
	proof := fetched(tlog.ProveTree(later.N, earlier.N, tlog.TileHashReader(later, tiles(url))))
	err := tlog.CheckTree(proof, later.N, later.Hash, earlier.N, earlier.Hash)
	require(err == nil, "replaced", "history was replaced, as by a restore")
	fmt.Printf("the log has grown from %d to %d entries\n", earlier.N, later.N)
}

func main() {
	log.SetFlags(0)
	switch args := os.Args[1:]; {
	case len(args) == 3 && args[1] == "proof":
		verifyProof(parsePolicy(readText(args[0])), readText(args[2]))
	case len(args) == 4 && args[1] == "since":
		verifySince(parsePolicy(readText(args[0])), readText(args[2]), args[3])
	default:
		log.Fatal("usage: verify-log POLICY proof FILE | verify-log POLICY since FILE URL")
	}
}
