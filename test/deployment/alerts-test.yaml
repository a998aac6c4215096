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
            exp_annotations: {summary: 'Prometheus reaches no orderer.'}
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
            exp_annotations: {summary: 'Prometheus reaches no orderer.'}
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
            exp_annotations: {summary: 'Prometheus does not reach a.'}
      - {eval_time: 4m, alertname: VerbatimNoOrderer, exp_alerts: []}
      - {eval_time: 4m, alertname: VerbatimPeerDisconnected, exp_alerts: []}
      - eval_time: 7m
        alertname: VerbatimPeerDisconnected
        exp_alerts:
          - exp_labels: {severity: warning, job: verbatim, peer: "1"}
            exp_annotations: {summary: 'An orderer has no connection to orderer 1.'}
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
            exp_annotations: {summary: 'Too few orderers vote, and nothing is ordered.'}
      - {eval_time: 8m, alertname: VerbatimOrdererNotReady, exp_alerts: []}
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
            exp_annotations: {summary: 'The check quorum fails at a.'}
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
            exp_annotations: {summary: 'Transactions wait at a, and its chain does not grow.'}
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
            exp_annotations: {summary: 'The primary was replaced 10 times in ten minutes.'}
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
            exp_annotations: {summary: 'More than one in a hundred transactions takes over a second to be certified.'}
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
            exp_annotations: {summary: 'The chain of a differs from that of the others.'}
      - {eval_time: 8m, alertname: VerbatimOrdererNotReady, exp_alerts: []}
      - {eval_time: 1m, alertname: VerbatimEvidence, exp_alerts: []}
      - eval_time: 3m
        alertname: VerbatimEvidence
        exp_alerts:
          - exp_labels: {severity: critical, job: verbatim}
            exp_annotations: {summary: 'There is proof that an orderer signed contradictory messages.'}
  - name: a first violation, and a later one
    interval: 1m
    input_series:
      - {series: 'verbatim_offences_total{job="verbatim",instance="a",peer="3"}', values: '_ _ 1x30 2x9'}
    alert_rule_test:
      - eval_time: 3m
        alertname: VerbatimProtocolViolation
        exp_alerts:
          - exp_labels: {severity: warning, job: verbatim, peer: "3"}
            exp_annotations: {summary: 'Orderer 3 was disconnected for a violation of the protocol.'}
      - {eval_time: 25m, alertname: VerbatimProtocolViolation, exp_alerts: []}
      - eval_time: 35m
        alertname: VerbatimProtocolViolation
        exp_alerts:
          - exp_labels: {severity: warning, job: verbatim, peer: "3"}
            exp_annotations: {summary: 'Orderer 3 was disconnected for a violation of the protocol.'}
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
            exp_annotations: {summary: 'Connections to a fail to authenticate as an orderer.'}
      - {eval_time: 5m, alertname: VerbatimRdmaAlarm, exp_alerts: []}
      - eval_time: 12m
        alertname: VerbatimRdmaAlarm
        exp_alerts:
          - exp_labels: {severity: warning, job: verbatim, instance: a, kind: refusedAccesses}
            exp_annotations: {summary: 'The RDMA device of a counts refusedAccesses.'}
      - eval_time: 20m
        alertname: VerbatimRequestsDenied
        exp_alerts:
          - exp_labels: {severity: warning, job: verbatim, code: no-credentials}
            exp_annotations: {summary: 'More than one request a second is rejected with no-credentials.'}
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
            exp_annotations: {summary: 'The disk of a will be full within three days.'}
      - {eval_time: 80m, alertname: VerbatimDiskAlmostFull, exp_alerts: []}
      - eval_time: 95m
        alertname: VerbatimDiskAlmostFull
        exp_alerts:
          - exp_labels: {severity: critical, job: verbatim, instance: a}
            exp_annotations: {summary: 'The disk of a has less than 1 GB free.'}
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
            exp_annotations: {summary: 'Durable writes of a take more than 50 ms.'}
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
            exp_annotations: {summary: 'The TLS certificate of a expires within two weeks.'}
      - {eval_time: 70m, alertname: VerbatimCertificateExpires, exp_alerts: []}
      - {eval_time: 90m, alertname: VerbatimCertificateExpiresSoon, exp_alerts: []}
      - eval_time: 90m
        alertname: VerbatimCertificateExpires
        exp_alerts:
          - exp_labels: {severity: critical, job: verbatim, instance: a}
            exp_annotations: {summary: 'The TLS certificate of a expires within a day, or has expired.'}
