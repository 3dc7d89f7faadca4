add_module(replica DEPS base wire record logstate)
plant_for_sim(replica replica.cc)
