add_module(coord DEPS base wire)
plant_for_sim(coord internal/classic_group.cc internal/offsets.cc internal/sync.cc)
