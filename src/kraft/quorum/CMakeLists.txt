add_module(quorum
  DEPS base config rt wire record logstate metadata raft controller storage client peers
  TEST_DEPS sim_runtime)
plant_for_sim(quorum loop_raft_driver.cc)
