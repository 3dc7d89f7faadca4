add_module(apis
  PARTS records groups transactions admin security
  DEPS base config rt wire record security logstate metadata raft controller replica coord txn storage
       client tunnel peers server quorum replication coordinator membership controller_server
  PRIVATE_LIBS dep::re2)
plant_for_sim(apis security/residency_gate.cc)
