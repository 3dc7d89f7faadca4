add_module(controller DEPS base wire security metadata config)
plant_for_sim(controller internal/partition_change.cc internal/residency_rules.cc
              internal/eligible_leaders.cc internal/reassignments.cc)
