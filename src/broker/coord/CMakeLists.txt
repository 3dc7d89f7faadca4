add_module(coord DEPS base config wire metadata PRIVATE_LIBS dep::xxhash TEST_DEPS pattern)
plant_for_sim(coord internal/classic_group.cc internal/offsets.cc internal/reconcile.cc
              internal/sync.cc)
