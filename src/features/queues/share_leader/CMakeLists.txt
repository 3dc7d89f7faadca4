add_module(share_leader
  DEPS base config rt wire record metadata client logstate storage peers server replica share
       replication apis)
plant_for_sim(share_leader read_ahead.cc)
