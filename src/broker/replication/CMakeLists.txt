add_module(replication
  DEPS base config rt wire record security logstate metadata replica storage client peers server
  TEST_DEPS sim_runtime)
plant_for_sim(replication partition_data.cc replica_repair.cc
  replica_fetcher_partitions.cc)
