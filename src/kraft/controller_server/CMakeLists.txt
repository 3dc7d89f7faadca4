add_module(controller_server
  DEPS base config rt wire record metadata raft controller client peers server quorum
  TEST_DEPS sim_runtime)
