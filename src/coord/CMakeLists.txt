add_module(coord DEPS base wire)
# An object of their own, which sim_planted_test replaces (sim/planted).
compile_apart(coord planted internal/classic_group.cc internal/offsets.cc internal/sync.cc)
