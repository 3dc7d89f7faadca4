add_module(links DEPS base config wire record security logstate metadata PRIVATE_LIBS dep::re2)
plant_for_sim(links promotion_plan.cc versions.cc)
