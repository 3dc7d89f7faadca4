add_module(config DEPS base pattern)
plant_for_sim(config protection_rules.cc)
