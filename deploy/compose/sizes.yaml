# Which services of compose.yaml run. Compose has no conditions, so each service there extends one of these,
# by a name that contains VERBATIM_ORDERERS or VERBATIM_FAULT_MODEL.
x-present: &present {deploy: {replicas: 1}}
x-absent: &absent {deploy: {replicas: 0}}
x-if-hybrid: &if-hybrid {extends: {service: "counter-in-${VERBATIM_FAULT_MODEL:-byzantine}"}}

services:
  counter-in-byzantine: *absent
  counter-in-crash: *absent
  counter-in-hybrid: *present

  orderers2and3-of-1: *absent
  orderers2and3-of-3: *present
  orderers2and3-of-4: *present
  orderers2and3-of-5: *present
  counters2and3-of-1: *absent
  counters2and3-of-3: *if-hybrid
  counters2and3-of-4: *if-hybrid
  counters2and3-of-5: *if-hybrid

  orderer4-of-1: *absent
  orderer4-of-3: *absent
  orderer4-of-4: *present
  orderer4-of-5: *present
  counter4-of-1: *absent
  counter4-of-3: *absent
  counter4-of-4: *if-hybrid
  counter4-of-5: *if-hybrid

  orderer5-of-1: *absent
  orderer5-of-3: *absent
  orderer5-of-4: *absent
  orderer5-of-5: *present
  counter5-of-1: *absent
  counter5-of-3: *absent
  counter5-of-4: *absent
  counter5-of-5: *if-hybrid

  gateway-of-1: {environment: {VERBATIM_API: "orderer1:8001"}}
  gateway-of-3: {environment: {VERBATIM_API: "orderer1:8001,orderer2:8001,orderer3:8001"}}
  gateway-of-4: {environment: {VERBATIM_API: "orderer1:8001,orderer2:8001,orderer3:8001,orderer4:8001"}}
  gateway-of-5: {environment: {VERBATIM_API: "orderer1:8001,orderer2:8001,orderer3:8001,orderer4:8001,orderer5:8001"}}
