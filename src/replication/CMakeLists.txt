add_module(replication
  DEPS base config rt wire record security logstate metadata replica storage client peers server
  TEST_DEPS sim_runtime)
