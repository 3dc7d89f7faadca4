add_module(link_verify DEPS base rt wire record client links)
plant_for_sim(link_verify verify.cc)
