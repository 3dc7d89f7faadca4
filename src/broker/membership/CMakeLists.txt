add_module(membership
  DEPS base config rt wire metadata raft coord storage client peers server quorum replication
       coordinator controller controller_server
  TEST_DEPS sim_runtime)
plant_for_sim(membership broker_session.cc)
