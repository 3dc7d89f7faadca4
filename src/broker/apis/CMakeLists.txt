add_module(apis
  PARTS records groups share transactions admin security
  DEPS base config pattern rt wire record security logstate metadata raft controller replica coord txn
       storage client tunnel peers server quorum
       replication coordinator membership controller_server)
plant_for_sim(apis security/residency_gate.cc)
