add_module(links DEPS base config pattern wire record security logstate metadata txn raft)
plant_for_sim(links epoch_plan.cc promotion_plan.cc versions.cc)
