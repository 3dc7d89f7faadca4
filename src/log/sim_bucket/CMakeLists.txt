add_module(sim_bucket DEPS base rt sim_runtime objects)
