add_module(coordinator
  DEPS base config rt wire record logstate metadata replica coord txn storage server replication)
plant_for_sim(coordinator commit_gate.cc coordinator_runtime.cc marker_sender.cc)
