add_module(links DEPS base config pattern wire record security logstate metadata raft)
plant_for_sim(links promotion_plan.cc versions.cc)
