add_module(controller DEPS base wire security metadata config balance)
plant_for_sim(controller internal/partition_change.cc internal/residency_rules.cc)
