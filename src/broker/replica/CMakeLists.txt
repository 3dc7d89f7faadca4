add_module(replica DEPS base wire record logstate metadata)
plant_for_sim(replica log_claim.cc replica.cc)
