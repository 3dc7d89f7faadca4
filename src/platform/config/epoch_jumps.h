// An election raises a partition's leader epoch by one. Three mechanisms raise it by much more, so
// that two histories of a partition do not use the same epochs. The cause of a jump is stored in no
// batch, so readers infer it from the size, and the sizes must keep the order asserted below.
//
//   jump           cause                                        recognised in
//   100,000        a broker registers without its metadata log  replication/reused_epoch.h
//   about 244,000  a mirror topic is promoted. A topic that is  config/term_epochs.h
//                  restored from a backup jumps 3/4 as far
//   1,000,000      a new era begins (config/era.h): the         tiering/basis.cc
//                  cluster runs on a copy of its disks
//
// The jump of a promotion shrinks as the epochs are used up, so the assertions about it hold for a
// topic whose epochs are still low. Constants only.
#pragma once

#include <cstdint>

#include "base/ids.h"

namespace moldau::config {

// --- A broker without its metadata log

// When a broker registers without its metadata log, the controller adds this to the leader epochs
// of that broker's partitions, because the broker's logs may have epochs that a quorum restored
// from a backup does not know. It is more elections than a partition has between a backup and its
// restore.
inline constexpr std::int32_t kLeaderEpochsSkipped = 100'000;
// A follower that sees the leader epoch jump by at least this much compares its last batches with
// the leader's. It is only half of kLeaderEpochsSkipped, since elections have also raised the
// epochs in the history that the follower's log comes from.
inline constexpr std::int32_t kEpochLeapMin = 50'000;

// --- Promotions. A term is the time in which one cluster accepts writes for a linked topic.

// No cluster link raises a leader epoch above this. A fork (a new topic that begins with another
// topic's records) may have the epoch 2^30, and the jumps of kEpochsBetweenEras need room below
// that.
inline constexpr base::LeaderEpoch kLinkedEpochMax{1'000'000'000};
// A promotion raises the leader epoch by the number of epochs that are left below kLinkedEpochMax,
// divided by this number. It also adds a part that depends on the cluster id. With that part, the
// epochs last for 23,000 promotions.
inline constexpr std::int32_t kTermsInRoom = 4'096;
// The least number of leader epochs that is set aside for the time between two promotions (a term).
inline constexpr std::int32_t kEpochsOfTermMin = 1'000;
// How far a mirror topic's leader epoch may be above that of a source that has been promoted. An
// epoch that is further ahead is raised to at least epoch_above_rivals() (term_epochs.h).
inline constexpr std::int32_t kMirrorEpochsAheadMax = 50;

// --- Eras

// When a cluster that runs on copied or restored disks begins a new era (era.h), its leader epochs
// start this far above the highest one in the metadata and the object store. It is more than a
// partition gains between two updates of the era in the store, also when several brokers are
// replaced.
inline constexpr std::int32_t kEpochsBetweenEras = 1'000'000;

// --- Their relations

// How far a topic's first promotion raises the leader epoch; later promotions raise it less. The
// part that depends on the cluster id adds up to 1/8 of this.
inline constexpr std::int32_t kEpochsOfTermMax = kLinkedEpochMax.value() / kTermsInRoom;

static_assert(2 * kEpochLeapMin == kLeaderEpochsSkipped);
static_assert(kLeaderEpochsSkipped > kEpochsOfTermMax / 5 * 2,
              "a skip for a broker must go beyond epoch_above_rivals()");
static_assert(kLeaderEpochsSkipped < kEpochsOfTermMax / 2,
              "is_of_later_term() must not take a skip for a broker for a promotion");
static_assert(kMirrorEpochsAheadMax < kEpochsOfTermMin / 2,
              "is_of_later_term() must not take a mirror's lead for a promotion");
static_assert(kLeaderEpochsSkipped + (kEpochsOfTermMax / 8 * 9) < kEpochsBetweenEras / 2,
              "tiering must not take a skip and a promotion for a new era");
static_assert(kLinkedEpochMax.value() + kEpochsBetweenEras < (1 << 30),
              "an era must fit between the epochs of links and the highest epoch of a fork");

}  // namespace moldau::config
