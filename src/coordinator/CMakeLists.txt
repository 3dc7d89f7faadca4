add_module(coordinator
  DEPS base config rt wire record logstate metadata replica coord storage server replication)
plant_for_sim(coordinator coordinator_runtime.cc)
