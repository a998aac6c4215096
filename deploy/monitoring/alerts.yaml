# Alerts for Prometheus.
# One job is one network, and its name begins with "verbatim". The gateways of a network are a job
# whose name begins with "verbatim-gateways". Each channel is judged by itself; the first channel of a REST
# network has no label `channel`.
groups:
  - name: verbatim-ordering
    rules:
      - alert: VerbatimNoOrderer
        expr: max by (job) (up{job=~"verbatim.*",job!~"verbatim-gateways.*"}) == 0 or absent(up{job=~"verbatim.*",job!~"verbatim-gateways.*"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Prometheus reaches no orderer.
          remedy: Start the orderers. If they run, see Targets in Prometheus.
      - alert: VerbatimNoQuorum
        expr: max by (job, channel) (verbatim_check_passes{check="quorum"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Too few orderers vote, and nothing is ordered{{ with $labels.channel }} in channel {{ . }}{{ end }}.
          remedy: Start or recover the missing orderers. See docs/backup.md.
      - alert: VerbatimOrderingStalled
        expr: min_over_time(verbatim_pool_envelopes[1m]) > 0 and changes(verbatim_height[1m]) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Transactions wait at {{ $labels.instance }}, and its chain does not grow{{ with $labels.channel }} in channel {{ . }}{{ end }}.
          remedy: Check the disks, the connections and the MTU.
      - alert: VerbatimOrdererDown
        expr: up{job=~"verbatim.*",job!~"verbatim-gateways.*"} == 0 and on (job) max by (job) (up{job=~"verbatim.*",job!~"verbatim-gateways.*"}) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: Prometheus does not reach {{ $labels.instance }}.
          remedy: Start or replace it, and stop no other meanwhile.
      # Also reports an orderer that is no target of Prometheus, such as a pod without a node.
      - alert: VerbatimPeerDisconnected
        expr: min by (job, channel, peer) (verbatim_peer_connected) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: An orderer has no connection to orderer {{ $labels.peer }}{{ with $labels.channel }} in channel {{ . }}{{ end }}.
          remedy: Check the addresses and the firewall.
      - alert: VerbatimOrdererNotReady
        expr: verbatim_check_passes{check!="history"} == 0 unless on (job, channel) max by (job, channel) (verbatim_check_passes{check="quorum"}) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The check {{ $labels.check }} fails at {{ $labels.instance }}{{ with $labels.channel }} in channel {{ . }}{{ end }}.
          remedy: Follow the hint in `/readyz`.
      - alert: VerbatimCounterUnreachable
        expr: min without (channel) (verbatim_counter_reachable) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not reach its trusted counter, and cannot vote."
          remedy: Start the counter. See docs/backup.md#when-a-counter-fails.
      - alert: VerbatimFrequentViewChanges
        expr: max by (job, channel) (changes(verbatim_view[10m])) > 8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The primary was replaced {{ $value }} times in ten minutes{{ with $labels.channel }} in channel {{ . }}{{ end }}.
          remedy: Add CPU, or raise `viewTimeoutMs`.
      - alert: VerbatimHighLatency
        expr: histogram_quantile(0.99, sum by (job, channel, le) (rate(verbatim_certify_seconds_bucket[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: More than one in a hundred transactions takes over a second to be certified{{ with $labels.channel }} in channel {{ . }}{{ end }}.
          remedy: Check the disks, or limit clients with `api.requestsPerSecond`.

  - name: verbatim-faults
    rules:
      - alert: VerbatimConflictingChains
        expr: verbatim_check_passes{check="history"} == 0
        labels: {severity: critical}
        annotations:
          summary: The chain of {{ $labels.instance }} differs from that of the others{{ with $labels.channel }} in channel {{ . }}{{ end }}.
          remedy: Choose one chain. See docs/backup.md#two-chains.
      - alert: VerbatimEvidence
        expr: max by (job, channel) (verbatim_evidence) > 0
        labels: {severity: critical}
        annotations:
          summary: There is proof that an orderer signed contradictory messages{{ with $labels.channel }} in channel {{ . }}{{ end }}.
          remedy: Replace the orderer that `verbatim get evidence | verbatim verify evidence` names, and then silence the alert.
      # These counters appear with their first event, which `increase` does not see.
      - alert: VerbatimProtocolViolation
        expr: |-
          count by (job, channel, peer) (
            increase(verbatim_offences_total[15m]) > 0
            or (verbatim_offences_total > 0 unless verbatim_offences_total offset 15m)
          )
        labels: {severity: warning}
        annotations:
          summary: Orderer {{ $labels.peer }} was disconnected for a violation of the protocol{{ with $labels.channel }} in channel {{ . }}{{ end }}.
          remedy: If several orderers report the same one, replace it.
      - alert: VerbatimRejectedConnections
        expr: sum without (channel) (rate(verbatim_strangers_refused_total[5m])) > 0.2
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Connections to {{ $labels.instance }} fail to authenticate as an orderer.
          remedy: Stop removed orderers, and close the port to other hosts.
      - alert: VerbatimRdmaAlarm
        expr: max without (channel) (increase(verbatim_card_alarms_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: The RDMA device of {{ $labels.instance }} counts {{ $labels.kind }}.
          remedy: Check the cable, and who can access the RDMA network.
      - alert: VerbatimRequestsDenied
        expr: sum by (job, code) (rate(verbatim_requests_denied_total[5m])) > 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: More than one request a second is rejected with {{ $labels.code }}.
          remedy: Renew the client's token, or raise its rate limit.

  - name: verbatim-machines
    rules:
      - alert: VerbatimDiskAlmostFull
        expr: verbatim_disk_free_bytes < 1e9
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The disk of {{ $labels.instance }} has less than 1 GB free.
          remedy: 'Enlarge the disks now: all ledgers grow alike.'
      - alert: VerbatimDiskFillsUp
        expr: predict_linear(verbatim_disk_free_bytes[6h], 3 * 86400) < 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The disk of {{ $labels.instance }} will be full within three days.
          remedy: Enlarge the disk, or prune. See docs/operations.md#pruning.
      - alert: VerbatimDiskLimitUnmet
        expr: verbatim_disk_limit_unmet == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The limit ledger.keepGigabytes does not hold at {{ $labels.instance }} ({{ $labels.cause }}).
          remedy: Follow `verbatim status`.
      - alert: VerbatimSlowDisk
        expr: max without (channel) (quantile_over_time(0.5, verbatim_disk_wait_seconds[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Durable writes of {{ $labels.instance }} take more than 50 ms.
          remedy: Find what else uses the disk.
      - alert: VerbatimCertificateExpiresSoon
        expr: verbatim_certificate_expiry_timestamp_seconds - time() < 14 * 86400 >= 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The TLS certificate of {{ $labels.instance }} expires within two weeks.
          remedy: Replace its files; the orderer keeps running.
      - alert: VerbatimCertificateExpires
        expr: verbatim_certificate_expiry_timestamp_seconds - time() < 86400
        labels: {severity: critical}
        annotations:
          summary: The TLS certificate of {{ $labels.instance }} expires within a day, or has expired.
          remedy: Replace its files now. See docs/operations.md#expired-certificates.
      - alert: VerbatimFileRejected
        expr: verbatim_file_reload_failed == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has rejected the changed file {{ $labels.file }}, and uses its previous content."
          remedy: Correct the file. Until then, removed clients keep their access.
      - alert: VerbatimClientListsDiffer
        expr: count by (job) (count_values by (job) ("digest", verbatim_clients_digest)) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The orderers have different lists of clients.
          remedy: Copy `clients.json` to all orderers.
      - alert: VerbatimSettingIgnored
        expr: verbatim_setting_ignored == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The setting {{ $labels.setting }} has no effect at {{ $labels.instance }}.
          remedy: Correct the setting, or restart the orderer.

  - name: verbatim-gateways
    rules:
      - alert: VerbatimNoGateway
        expr: count by (job) (up{job=~"verbatim-gateways.*"}) unless count by (job) (verbatim_gateway_serving == 1)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No gateway serves clients.
          remedy: Check the orderers first.
      - alert: VerbatimGatewayDown
        expr: up{job=~"verbatim-gateways.*"} == 0 and on (job) count by (job) (verbatim_gateway_serving == 1)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: Prometheus does not reach the gateway {{ $labels.instance }}.
          remedy: Start it.
      - alert: VerbatimGatewayNotServing
        expr: verbatim_gateway_serving == 0 and on (job) count by (job) (verbatim_gateway_serving == 1)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The gateway {{ $labels.instance }} does not serve clients.
          remedy: Wait if it is still reading the chain.
      # `increase` does not see a block that was rejected before the first scrape.
      - alert: VerbatimGatewayInvalidBlock
        expr: |-
          increase(verbatim_gateway_invalid_blocks_total[1h]) > 0
          or (verbatim_gateway_invalid_blocks_total > 0 unless verbatim_gateway_invalid_blocks_total offset 1h)
        labels: {severity: critical}
        annotations:
          summary: An orderer has sent an invalid block to {{ $labels.instance }}.
          remedy: Replace the orderer that the gateway's log names.
      - alert: VerbatimGatewayCannotRebuild
        expr: verbatim_gateway_orderers_oldest_block > clamp_min(verbatim_gateway_snapshot_height, 1)
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} could not rebuild its tree after a restart."
          remedy: Do not restart it until it writes snapshots again, because it would lose its tree.
      - alert: VerbatimGatewayLimitReached
        expr: increase(verbatim_gateway_limit_reached_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: Clients of {{ $labels.instance }} have reached the limit {{ $labels.limit }}.
          remedy: Correct the client, or raise the limit. See docs/coordination.md.
      - alert: VerbatimGatewayTreeAlmostFull
        expr: max by (job) (verbatim_gateway_tree_bytes / verbatim_gateway_tree_bytes_max) > 0.8
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The tree has more than 80 % of its largest size.
          remedy: Delete nodes.
      - alert: VerbatimGatewayHighLatency
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(verbatim_gateway_request_duration_seconds_bucket[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: More than one in a hundred requests at {{ $labels.instance }} takes over a second.
          remedy: Check its CPU and its network.
      - alert: VerbatimGatewaySnapshotOutdated
        expr: verbatim_gateway_snapshot_outdated == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: The orderers may prune blocks that the newest snapshot of {{ $labels.instance }} lacks.
          remedy: Correct the cause that its log names.
      - alert: VerbatimOutdatedGateway
        expr: max by (job) (increase(verbatim_gateway_outdated_bundles_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: A gateway that does not know the raised limits writes to the chain.
          remedy: Upgrade the gateway that uses the old limits.
      - alert: VerbatimGatewayCertificateExpiresSoon
        expr: verbatim_gateway_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The TLS certificate of the gateway {{ $labels.instance }} expires within two weeks, or has expired.
          remedy: Replace its files.
