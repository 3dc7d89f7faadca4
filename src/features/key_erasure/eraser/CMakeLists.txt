add_module(eraser DEPS base rt wire record serde client erasure)
plant_for_sim(eraser copy_search.cc)
