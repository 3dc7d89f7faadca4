add_module(backup DEPS base config rt wire record security metadata storage peers raft objects tier tiering controller controller_server server coord coordinator membership replication apis logstate tier_host cuts link_state)
plant_for_sim(backup restore_cut.cc restore_plan.cc status.cc take_over.cc)
