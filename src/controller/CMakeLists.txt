add_module(controller DEPS base wire metadata config)
plant_for_sim(controller internal/partition_change.cc)
