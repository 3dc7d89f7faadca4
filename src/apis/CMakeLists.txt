add_module(apis
  DEPS base config rt wire record security logstate metadata raft controller replica coord txn storage lookup
       client relay peers server quorum replication coordinator membership controller_server
  PRIVATE_LIBS dep::re2)
plant_for_sim(apis residency_gate.cc)
