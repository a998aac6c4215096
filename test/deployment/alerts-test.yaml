# Unit tests of the alerts, for `promtool test rules`. There is one sample a minute.
rule_files: [../../deploy/monitoring/alerts.yaml]
tests:
  - name: no orderer responds
    interval: 1m
    input_series:
      - {series: 'up{job="verbatim",instance="a"}', values: '0x9'}
      - {series: 'up{job="verbatim",instance="b"}', values: '0x9'}
    alert_rule_test:
      - eval_time: 5m
        alertname: VerbatimNoOrderer
        exp_alerts:
          - exp_labels: {severity: critical, job: verbatim}
            exp_annotations: {summary: 'Prometheus reaches no orderer.', remedy: 'Start the orderers. If they run, see Targets in Prometheus.'}
      - {eval_time: 5m, alertname: VerbatimOrdererDown, exp_alerts: []}
  - name: there is no target
    interval: 1m
    input_series:
      - {series: 'up{job="other"}', values: '1x9'}
    alert_rule_test:
      - eval_time: 5m
        alertname: VerbatimNoOrderer
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations: {summary: 'Prometheus reaches no orderer.', remedy: 'Start the orderers. If they run, see Targets in Prometheus.'}
  - name: one orderer is down
    interval: 1m
    input_series:
      - {series: 'up{job="verbatim",instance="a"}', values: '1 0x9'}
      - {series: 'up{job="verbatim",instance="b"}', values: '1x9'}
      - {series: 'verbatim_peer_connected{job="verbatim",instance="b",peer="1"}', values: '1 0x9'}
    alert_rule_test:
      - {eval_time: 2m, alertname: VerbatimOrdererDown, exp_alerts: []}
      - eval_time: 4m
        alertname: VerbatimOrdererDown
        exp_alerts:
          - exp_labels: {severity: warning, job: verbatim, instance: a}
            exp_annotations: {summary: 'Prometheus does not reach a.', remedy: 'Start or replace it, and stop no other meanwhile.'}
      - {eval_time: 4m, alertname: VerbatimNoOrderer, exp_alerts: []}
      - {eval_time: 4m, alertname: VerbatimPeerDisconnected, exp_alerts: []}
      - eval_time: 7m
        alertname: VerbatimPeerDisconnected
        exp_alerts:
          - exp_labels: {severity: warning, job: verbatim, peer: "1"}
            exp_annotations: {summary: 'An orderer has no connection to orderer 1.', remedy: 'Check the addresses and the firewall.'}
  - name: no orderer has a quorum
    interval: 1m
    input_series:
      - {series: 'verbatim_check_passes{job="verbatim",instance="a",check="quorum"}', values: '0x9'}
      - {series: 'verbatim_check_passes{job="verbatim",instance="b",check="quorum"}', values: '0x9'}
    alert_rule_test:
      - eval_time: 8m
        alertname: VerbatimNoQuorum
        exp_alerts:
          - exp_labels: {severity: critical, job: verbatim}
            exp_annotations: {summary: 'Too few orderers vote, and nothing is ordered.', remedy: 'Start or recover the missing orderers. See docs/backup.md.'}
      - {eval_time: 8m, alertname: VerbatimOrdererNotReady, exp_alerts: []}
  - name: one counter is unreachable, in two channels
    interval: 1m
    input_series:
      - {series: 'verbatim_counter_reachable{job="verbatim",instance="a"}', values: '1 0x9'}
      - {series: 'verbatim_counter_reachable{job="verbatim",instance="a",channel="second"}', values: '1 0x9'}
      - {series: 'verbatim_counter_reachable{job="verbatim",instance="b"}', values: '1 0 1x8'}
    alert_rule_test:
      - {eval_time: 1m, alertname: VerbatimCounterUnreachable, exp_alerts: []}
      - eval_time: 3m
        alertname: VerbatimCounterUnreachable
        exp_alerts:
          - exp_labels: {severity: warning, job: verbatim, instance: a}
            exp_annotations: {summary: 'a does not reach its trusted counter, and cannot vote.', remedy: 'Start the counter. See docs/backup.md#when-a-counter-fails.'}
  - name: one orderer is cut off
    interval: 1m
    input_series:
      - {series: 'verbatim_check_passes{job="verbatim",instance="a",check="quorum"}', values: '0x9'}
      - {series: 'verbatim_check_passes{job="verbatim",instance="b",check="quorum"}', values: '1x9'}
    alert_rule_test:
      - {eval_time: 8m, alertname: VerbatimNoQuorum, exp_alerts: []}
      - {eval_time: 3m, alertname: VerbatimOrdererNotReady, exp_alerts: []}
      - eval_time: 8m
        alertname: VerbatimOrdererNotReady
        exp_alerts:
          - exp_labels: {severity: warning, job: verbatim, instance: a, check: quorum}
            exp_annotations: {summary: 'The check quorum fails at a.', remedy: 'Follow the hint in `/readyz`.'}
  - name: the chain stands still at a, and b is idle
    interval: 1m
    input_series:
      - {series: 'verbatim_pool_envelopes{job="verbatim",instance="a"}', values: '5x9'}
      - {series: 'verbatim_height{job="verbatim",instance="a"}', values: '1+9x4 37x4'}
      - {series: 'verbatim_pool_envelopes{job="verbatim",instance="b"}', values: '0x9'}
      - {series: 'verbatim_height{job="verbatim",instance="b"}', values: '7x9'}
    alert_rule_test:
      - {eval_time: 4m, alertname: VerbatimOrderingStalled, exp_alerts: []}
      - eval_time: 8m
        alertname: VerbatimOrderingStalled
        exp_alerts:
          - exp_labels: {severity: critical, job: verbatim, instance: a}
            exp_annotations: {summary: 'Transactions wait at a, and its chain does not grow.', remedy: 'Check the disks, the connections and the MTU.'}
  - name: an upgrade replaces four primaries, and then the view changes each minute
    interval: 1m
    input_series:
      - {series: 'verbatim_view{job="verbatim",instance="a"}', values: '0+1x4 4x20 5+1x30'}
    alert_rule_test:
      - {eval_time: 10m, alertname: VerbatimFrequentViewChanges, exp_alerts: []}
      - eval_time: 50m
        alertname: VerbatimFrequentViewChanges
        exp_alerts:
          - exp_labels: {severity: warning, job: verbatim}
            exp_annotations: {summary: 'The primary was replaced 10 times in ten minutes.', remedy: 'Add CPU, or raise `viewTimeoutMs`.'}
  - name: a tenth of the transactions is slow
    interval: 1m
    input_series:
      - {series: 'verbatim_certify_seconds_bucket{job="verbatim",instance="a",le="1"}', values: '0+90x30'}
      - {series: 'verbatim_certify_seconds_bucket{job="verbatim",instance="a",le="2.5"}', values: '0+100x30'}
      - {series: 'verbatim_certify_seconds_bucket{job="verbatim",instance="a",le="+Inf"}', values: '0+100x30'}
    alert_rule_test:
      - {eval_time: 5m, alertname: VerbatimHighLatency, exp_alerts: []}
      - eval_time: 20m
        alertname: VerbatimHighLatency
        exp_alerts:
          - exp_labels: {severity: warning, job: verbatim}
            exp_annotations: {summary: 'More than one in a hundred transactions takes over a second to be certified.', remedy: 'Check the disks, or limit clients with `api.requestsPerSecond`.'}
  - name: two chains
    interval: 1m
    input_series:
      - {series: 'verbatim_check_passes{job="verbatim",instance="a",check="history"}', values: '0x9'}
      - {series: 'verbatim_evidence{job="verbatim",instance="a"}', values: '0 0 1x7'}
    alert_rule_test:
      - eval_time: 1m
        alertname: VerbatimConflictingChains
        exp_alerts:
          - exp_labels: {severity: critical, job: verbatim, instance: a, check: history}
            exp_annotations: {summary: 'The chain of a differs from that of the others.', remedy: 'Choose one chain. See docs/backup.md#two-chains.'}
      - {eval_time: 8m, alertname: VerbatimOrdererNotReady, exp_alerts: []}
      - {eval_time: 1m, alertname: VerbatimEvidence, exp_alerts: []}
      - eval_time: 3m
        alertname: VerbatimEvidence
        exp_alerts:
          - exp_labels: {severity: critical, job: verbatim}
            exp_annotations: {summary: 'There is proof that an orderer signed contradictory messages.', remedy: 'Replace the orderer that `verbatim get evidence | verbatim verify evidence` names, and then silence the alert.'}
  - name: a first violation, and a later one
    interval: 1m
    input_series:
      - {series: 'verbatim_offences_total{job="verbatim",instance="a",peer="3"}', values: '_ _ 1x30 2x9'}
    alert_rule_test:
      - eval_time: 3m
        alertname: VerbatimProtocolViolation
        exp_alerts:
          - exp_labels: {severity: warning, job: verbatim, peer: "3"}
            exp_annotations: {summary: 'Orderer 3 was disconnected for a violation of the protocol.', remedy: 'If several orderers report the same one, replace it.'}
      - {eval_time: 25m, alertname: VerbatimProtocolViolation, exp_alerts: []}
      - eval_time: 35m
        alertname: VerbatimProtocolViolation
        exp_alerts:
          - exp_labels: {severity: warning, job: verbatim, peer: "3"}
            exp_annotations: {summary: 'Orderer 3 was disconnected for a violation of the protocol.', remedy: 'If several orderers report the same one, replace it.'}
  - name: rejected connections, packets and requests
    interval: 1m
    input_series:
      - {series: 'verbatim_strangers_refused_total{job="verbatim",instance="a"}', values: '0+60x30'}
      - {series: 'verbatim_strangers_refused_total{job="verbatim",instance="b"}', values: '0+1x30'}
      - {series: 'verbatim_card_alarms_total{job="verbatim",instance="a",kind="refusedAccesses"}', values: '0x9 1x20'}
      - {series: 'verbatim_requests_denied_total{job="verbatim",instance="a",code="no-credentials"}', values: '0+120x30'}
      - {series: 'verbatim_requests_denied_total{job="verbatim",instance="a",code="rate-limited"}', values: '0+5x30'}
    alert_rule_test:
      - eval_time: 20m
        alertname: VerbatimRejectedConnections
        exp_alerts:
          - exp_labels: {severity: warning, job: verbatim, instance: a}
            exp_annotations: {summary: 'Connections to a fail to authenticate as an orderer.', remedy: 'Stop removed orderers, and close the port to other hosts.'}
      - {eval_time: 5m, alertname: VerbatimRdmaAlarm, exp_alerts: []}
      - eval_time: 12m
        alertname: VerbatimRdmaAlarm
        exp_alerts:
          - exp_labels: {severity: warning, job: verbatim, instance: a, kind: refusedAccesses}
            exp_annotations: {summary: 'The RDMA device of a counts refusedAccesses.', remedy: 'Check the cable, and who can access the RDMA network.'}
      - eval_time: 20m
        alertname: VerbatimRequestsDenied
        exp_alerts:
          - exp_labels: {severity: warning, job: verbatim, code: no-credentials}
            exp_annotations: {summary: 'More than one request a second is rejected with no-credentials.', remedy: 'Renew the client''s token, or raise its rate limit.'}
  - name: the disk of a fills up
    interval: 1m
    input_series:
      - {series: 'verbatim_disk_free_bytes{job="verbatim",instance="a"}', values: '10000000000-100000000x99'}
      - {series: 'verbatim_disk_free_bytes{job="verbatim",instance="b"}', values: '10000000000-1000x99'}
    alert_rule_test:
      - eval_time: 80m
        alertname: VerbatimDiskFillsUp
        exp_alerts:
          - exp_labels: {severity: warning, job: verbatim, instance: a}
            exp_annotations: {summary: 'The disk of a will be full within three days.', remedy: 'Enlarge the disk, or prune. See docs/operations.md#pruning.'}
      - {eval_time: 80m, alertname: VerbatimDiskAlmostFull, exp_alerts: []}
      - eval_time: 95m
        alertname: VerbatimDiskAlmostFull
        exp_alerts:
          - exp_labels: {severity: critical, job: verbatim, instance: a}
            exp_annotations: {summary: 'The disk of a has less than 1 GB free.', remedy: 'Enlarge the disks now: all ledgers grow alike.'}
  - name: a needs more blocks than its limit allows, and b exceeded its limit for a moment
    interval: 1m
    input_series:
      - {series: 'verbatim_disk_limit_unmet{job="verbatim",instance="a",cause="blocks-needed"}', values: '1x10'}
      - {series: 'verbatim_disk_limit_unmet{job="verbatim",instance="b",cause="pruning-behind"}', values: '_x5 1 stale'}
    alert_rule_test:
      - eval_time: 8m
        alertname: VerbatimDiskLimitUnmet
        exp_alerts:
          - exp_labels: {severity: warning, job: verbatim, instance: a, cause: blocks-needed}
            exp_annotations: {summary: 'The limit ledger.keepGigabytes does not hold at a (blocks-needed).', remedy: 'Follow `verbatim status`.'}
  - name: the disk of a is slow, and that of b was so once
    interval: 1m
    input_series:
      - {series: 'verbatim_disk_wait_seconds{job="verbatim",instance="a"}', values: '0.2x20'}
      - {series: 'verbatim_disk_wait_seconds{job="verbatim",instance="b"}', values: '0.001x9 3 0.001x9'}
    alert_rule_test:
      - eval_time: 15m
        alertname: VerbatimSlowDisk
        exp_alerts:
          - exp_labels: {severity: warning, job: verbatim, instance: a}
            exp_annotations: {summary: 'Durable writes of a take more than 50 ms.', remedy: 'Find what else uses the disk.'}
  - name: a certificate is not renewed
    interval: 1m
    input_series:
      - {series: 'verbatim_certificate_expiry_timestamp_seconds{job="verbatim",instance="a"}', values: '91200x99'}
      - {series: 'verbatim_certificate_expiry_timestamp_seconds{job="verbatim",instance="b"}', values: '7776000x99'}
    alert_rule_test:
      - eval_time: 70m
        alertname: VerbatimCertificateExpiresSoon
        exp_alerts:
          - exp_labels: {severity: warning, job: verbatim, instance: a}
            exp_annotations: {summary: 'The TLS certificate of a expires within two weeks.', remedy: 'Replace its files; the orderer keeps running.'}
      - {eval_time: 70m, alertname: VerbatimCertificateExpires, exp_alerts: []}
      - {eval_time: 90m, alertname: VerbatimCertificateExpiresSoon, exp_alerts: []}
      - eval_time: 90m
        alertname: VerbatimCertificateExpires
        exp_alerts:
          - exp_labels: {severity: critical, job: verbatim, instance: a}
            exp_annotations: {summary: 'The TLS certificate of a expires within a day, or has expired.', remedy: 'Replace its files now. See docs/operations.md#expired-certificates.'}
  - name: files and settings have no effect
    interval: 1m
    input_series:
      - {series: 'verbatim_file_reload_failed{job="verbatim",instance="a",file="clients.json"}', values: '0 1x70'}
      - {series: 'verbatim_file_reload_failed{job="verbatim",instance="b",file="tls.crt"}', values: '0 1 0x70'}
      - {series: 'verbatim_clients_digest{job="verbatim",instance="a"}', values: '7x70'}
      - {series: 'verbatim_clients_digest{job="verbatim",instance="b"}', values: '7 9x20 7x50'}
      - {series: 'verbatim_setting_ignored{job="verbatim",instance="a",setting="ledger.keepDays"}', values: '1x70'}
    alert_rule_test:
      - {eval_time: 2m, alertname: VerbatimFileRejected, exp_alerts: []}
      - eval_time: 4m
        alertname: VerbatimFileRejected
        exp_alerts:
          - exp_labels: {severity: warning, job: verbatim, instance: a, file: clients.json}
            exp_annotations: {summary: 'a has rejected the changed file clients.json, and uses its previous content.', remedy: 'Correct the file. Until then, removed clients keep their access.'}
      - {eval_time: 9m, alertname: VerbatimClientListsDiffer, exp_alerts: []}
      - eval_time: 15m
        alertname: VerbatimClientListsDiffer
        exp_alerts:
          - exp_labels: {severity: warning, job: verbatim}
            exp_annotations: {summary: 'The orderers have different lists of clients.', remedy: 'Copy `clients.json` to all orderers.'}
      - {eval_time: 30m, alertname: VerbatimClientListsDiffer, exp_alerts: []}
      - eval_time: 65m
        alertname: VerbatimSettingIgnored
        exp_alerts:
          - exp_labels: {severity: warning, job: verbatim, instance: a, setting: ledger.keepDays}
            exp_annotations: {summary: 'The setting ledger.keepDays has no effect at a.', remedy: 'Correct the setting, or restart the orderer.'}
  - name: gateways fail one after the other
    interval: 1m
    input_series:
      - {series: 'up{job="verbatim",instance="o"}', values: '1x30'}
      - {series: 'up{job="verbatim-gateways",instance="a"}', values: '0x30'}
      - {series: 'up{job="verbatim-gateways",instance="b"}', values: '1x20 0x9'}
      - {series: 'up{job="verbatim-gateways",instance="c"}', values: '1x20 0x9'}
      - {series: 'verbatim_gateway_serving{job="verbatim-gateways",instance="b"}', values: '0x20 stale'}
      - {series: 'verbatim_gateway_serving{job="verbatim-gateways",instance="c"}', values: '1x9 0x10 stale'}
    alert_rule_test:
      - eval_time: 8m
        alertname: VerbatimGatewayDown
        exp_alerts:
          - exp_labels: {severity: warning, job: verbatim-gateways, instance: a}
            exp_annotations: {summary: 'Prometheus does not reach the gateway a.', remedy: 'Start it.'}
      - eval_time: 8m
        alertname: VerbatimGatewayNotServing
        exp_alerts:
          - exp_labels: {severity: warning, job: verbatim-gateways, instance: b}
            exp_annotations: {summary: 'The gateway b does not serve clients.', remedy: 'Wait if it is still reading the chain.'}
      - {eval_time: 8m, alertname: VerbatimNoGateway, exp_alerts: []}
      - {eval_time: 8m, alertname: VerbatimOrdererDown, exp_alerts: []}
      - eval_time: 15m
        alertname: VerbatimNoGateway
        exp_alerts:
          - exp_labels: {severity: critical, job: verbatim-gateways}
            exp_annotations: {summary: 'No gateway serves clients.', remedy: 'Check the orderers first.'}
      - {eval_time: 15m, alertname: VerbatimGatewayNotServing, exp_alerts: []}
      - eval_time: 28m
        alertname: VerbatimNoGateway
        exp_alerts:
          - exp_labels: {severity: critical, job: verbatim-gateways}
            exp_annotations: {summary: 'No gateway serves clients.', remedy: 'Check the orderers first.'}
      - {eval_time: 28m, alertname: VerbatimNoOrderer, exp_alerts: []}
  - name: a gateway gets an invalid block before its first scrape
    interval: 1m
    input_series:
      - {series: 'verbatim_gateway_invalid_blocks_total{job="verbatim-gateways",instance="a"}', values: '1x90'}
      - {series: 'verbatim_gateway_invalid_blocks_total{job="verbatim-gateways",instance="b"}', values: '0x70 1x20'}
    alert_rule_test:
      - eval_time: 5m
        alertname: VerbatimGatewayInvalidBlock
        exp_alerts:
          - exp_labels: {severity: critical, job: verbatim-gateways, instance: a}
            exp_annotations: {summary: 'An orderer has sent an invalid block to a.', remedy: 'Replace the orderer that the gateway''s log names.'}
      - {eval_time: 65m, alertname: VerbatimGatewayInvalidBlock, exp_alerts: []}
      - eval_time: 75m
        alertname: VerbatimGatewayInvalidBlock
        exp_alerts:
          - exp_labels: {severity: critical, job: verbatim-gateways, instance: b}
            exp_annotations: {summary: 'An orderer has sent an invalid block to b.', remedy: 'Replace the orderer that the gateway''s log names.'}
  - name: the orderers prune beyond the snapshot of a gateway
    interval: 1m
    input_series:
      - {series: 'verbatim_gateway_orderers_oldest_block{job="verbatim-gateways",instance="a"}', values: '500x20'}
      - {series: 'verbatim_gateway_snapshot_height{job="verbatim-gateways",instance="a"}', values: '400x20'}
      - {series: 'verbatim_gateway_orderers_oldest_block{job="verbatim-gateways",instance="b"}', values: '500x20'}
      - {series: 'verbatim_gateway_snapshot_height{job="verbatim-gateways",instance="b"}', values: '500x20'}
      - {series: 'verbatim_gateway_orderers_oldest_block{job="verbatim-gateways",instance="c"}', values: '1x20'}
      - {series: 'verbatim_gateway_snapshot_height{job="verbatim-gateways",instance="c"}', values: '0x20'}
    alert_rule_test:
      - eval_time: 18m
        alertname: VerbatimGatewayCannotRebuild
        exp_alerts:
          - exp_labels: {severity: critical, job: verbatim-gateways, instance: a}
            exp_annotations: {summary: 'a could not rebuild its tree after a restart.', remedy: 'Do not restart it until it writes snapshots again, because it would lose its tree.'}
  - name: a gateway is at its limits
    interval: 1m
    input_series:
      - {series: 'verbatim_gateway_limit_reached_total{job="verbatim-gateways",instance="a",limit="watch_bytes"}', values: '0x15 3x5'}
      - {series: 'verbatim_gateway_limit_reached_total{job="verbatim-gateways",instance="a",limit="connections"}', values: '0x20'}
      - {series: 'verbatim_gateway_tree_bytes{job="verbatim-gateways",instance="a"}', values: '90x20'}
      - {series: 'verbatim_gateway_tree_bytes_max{job="verbatim-gateways",instance="a"}', values: '100x20'}
      - {series: 'verbatim_gateway_request_duration_seconds_bucket{job="verbatim-gateways",instance="a",le="1"}', values: '0+90x20'}
      - {series: 'verbatim_gateway_request_duration_seconds_bucket{job="verbatim-gateways",instance="a",le="5"}', values: '0+100x20'}
      - {series: 'verbatim_gateway_request_duration_seconds_bucket{job="verbatim-gateways",instance="a",le="+Inf"}', values: '0+100x20'}
    alert_rule_test:
      - {eval_time: 10m, alertname: VerbatimGatewayLimitReached, exp_alerts: []}
      - eval_time: 18m
        alertname: VerbatimGatewayLimitReached
        exp_alerts:
          - exp_labels: {severity: warning, job: verbatim-gateways, instance: a, limit: watch_bytes}
            exp_annotations: {summary: 'Clients of a have reached the limit watch_bytes.', remedy: 'Correct the client, or raise the limit. See docs/coordination.md.'}
      - eval_time: 18m
        alertname: VerbatimGatewayTreeAlmostFull
        exp_alerts:
          - exp_labels: {severity: warning, job: verbatim-gateways}
            exp_annotations: {summary: 'The tree has more than 80 % of its largest size.', remedy: 'Delete nodes.'}
      - eval_time: 18m
        alertname: VerbatimGatewayHighLatency
        exp_alerts:
          - exp_labels: {severity: warning, job: verbatim-gateways, instance: a}
            exp_annotations: {summary: 'More than one in a hundred requests at a takes over a second.', remedy: 'Check its CPU and its network.'}
  - name: a gateway needs maintenance
    interval: 1m
    input_series:
      - {series: 'verbatim_gateway_snapshot_outdated{job="verbatim-gateways",instance="a"}', values: '1x70'}
      - {series: 'verbatim_gateway_snapshot_outdated{job="verbatim-gateways",instance="b"}', values: '0x70'}
      - {series: 'verbatim_gateway_outdated_bundles_total{job="verbatim-gateways",instance="a"}', values: '5x60 6x10'}
      - {series: 'verbatim_gateway_certificate_expiry_timestamp_seconds{job="verbatim-gateways",instance="a"}', values: '864000x70'}
      - {series: 'verbatim_gateway_certificate_expiry_timestamp_seconds{job="verbatim-gateways",instance="b"}', values: '8640000x70'}
    alert_rule_test:
      - {eval_time: 50m, alertname: VerbatimOutdatedGateway, exp_alerts: []}
      - eval_time: 65m
        alertname: VerbatimOutdatedGateway
        exp_alerts:
          - exp_labels: {severity: warning, job: verbatim-gateways}
            exp_annotations: {summary: 'A gateway that does not know the raised limits writes to the chain.', remedy: 'Upgrade the gateway that uses the old limits.'}
      - eval_time: 65m
        alertname: VerbatimGatewaySnapshotOutdated
        exp_alerts:
          - exp_labels: {severity: warning, job: verbatim-gateways, instance: a}
            exp_annotations: {summary: 'The orderers may prune blocks that the newest snapshot of a lacks.', remedy: 'Correct the cause that its log names.'}
      - eval_time: 65m
        alertname: VerbatimGatewayCertificateExpiresSoon
        exp_alerts:
          - exp_labels: {severity: warning, job: verbatim-gateways, instance: a}
            exp_annotations: {summary: 'The TLS certificate of the gateway a expires within two weeks, or has expired.', remedy: 'Replace its files.'}
  - name: one of several channels has no quorum, and another has failed at one orderer
    interval: 1m
    input_series:
      - {series: 'verbatim_check_passes{job="verbatim",instance="a",check="quorum"}', values: '1x9'}
      - {series: 'verbatim_check_passes{job="verbatim",instance="a",channel="trade",check="quorum"}', values: '0x9'}
      - {series: 'verbatim_check_passes{job="verbatim",instance="b",channel="trade",check="quorum"}', values: '0x9'}
      - {series: 'verbatim_check_passes{job="verbatim",instance="a",channel="audit",check="quorum"}', values: '1x9'}
      - {series: 'verbatim_check_passes{job="verbatim",instance="b",channel="audit",check="channel"}', values: '0x9'}
      - {series: 'verbatim_evidence{job="verbatim",instance="a"}', values: '0x9'}
      - {series: 'verbatim_evidence{job="verbatim",instance="a",channel="audit"}', values: '1x9'}
    alert_rule_test:
      - eval_time: 8m
        alertname: VerbatimNoQuorum
        exp_alerts:
          - exp_labels: {severity: critical, job: verbatim, channel: trade}
            exp_annotations: {summary: 'Too few orderers vote, and nothing is ordered in channel trade.', remedy: 'Start or recover the missing orderers. See docs/backup.md.'}
      - eval_time: 8m
        alertname: VerbatimOrdererNotReady
        exp_alerts:
          - exp_labels: {severity: warning, job: verbatim, instance: b, channel: audit, check: channel}
            exp_annotations: {summary: 'The check channel fails at b in channel audit.', remedy: 'Follow the hint in `/readyz`.'}
      - eval_time: 8m
        alertname: VerbatimEvidence
        exp_alerts:
          - exp_labels: {severity: critical, job: verbatim, channel: audit}
            exp_annotations: {summary: 'There is proof that an orderer signed contradictory messages in channel audit.', remedy: 'Replace the orderer that `verbatim get evidence | verbatim verify evidence` names, and then silence the alert.'}
  - name: a busy channel does not hide a slow one
    interval: 1m
    input_series:
      - {series: 'verbatim_certify_seconds_bucket{job="verbatim",instance="a",le="1"}', values: '0+100000x30'}
      - {series: 'verbatim_certify_seconds_bucket{job="verbatim",instance="a",le="2.5"}', values: '0+100000x30'}
      - {series: 'verbatim_certify_seconds_bucket{job="verbatim",instance="a",le="+Inf"}', values: '0+100000x30'}
      - {series: 'verbatim_certify_seconds_bucket{job="verbatim",instance="a",channel="trade",le="1"}', values: '0x30'}
      - {series: 'verbatim_certify_seconds_bucket{job="verbatim",instance="a",channel="trade",le="2.5"}', values: '0+10x30'}
      - {series: 'verbatim_certify_seconds_bucket{job="verbatim",instance="a",channel="trade",le="+Inf"}', values: '0+10x30'}
    alert_rule_test:
      - eval_time: 20m
        alertname: VerbatimHighLatency
        exp_alerts:
          - exp_labels: {severity: warning, job: verbatim, channel: trade}
            exp_annotations: {summary: 'More than one in a hundred transactions takes over a second to be certified in channel trade.', remedy: 'Check the disks, or limit clients with `api.requestsPerSecond`.'}
