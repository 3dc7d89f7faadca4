add_module(share DEPS base wire)
plant_for_sim(share deliveries.cc)
