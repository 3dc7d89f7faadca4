add_module(node
  PARTS api_tests
  DEPS base config rt wire record security logstate metadata raft controller replica coord txn storage
       objects client tunnel peers server quorum replication coordinator membership controller_server apis
       gateway cuts links linker fork erasure_host backup audit key_lookup registry registry_host
       tier_host share share_leader balancer telemetry_host
  TEST_DEPS sim_runtime)
