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

// The controller adds this to the epochs of that broker's partitions, because the broker's logs may
// have epochs that a restored quorum does not know. It is more elections than a partition has
// between a backup and its restore.
inline constexpr std::int32_t kLeaderEpochsSkipped = 100'000;
// A follower that sees a jump of at least this size compares its last batches with the leader's. It
// is half of what the controller skips, since the other history has had elections too.
inline constexpr std::int32_t kEpochLeapMin = 50'000;

// --- Promotions. A term is the time in which one cluster accepts writes for a linked topic.

// No link raises an epoch above this. A fork's epoch may be 2^30, and eras need room below that.
inline constexpr base::LeaderEpoch kLinkedEpochMax{1'000'000'000};
// A term takes the epochs that are left below kLinkedEpochMax, divided by this number. With the
// part that depends on the cluster id, the epochs last for 23,000 promotions.
inline constexpr std::int32_t kTermsInRoom = 4'096;
// A term takes at least this many epochs.
inline constexpr std::int32_t kEpochsOfTermMin = 1'000;
// A mirror topic's epoch stays at most this far above its source's, or else goes to
// epoch_above_rivals().
inline constexpr std::int32_t kMirrorEpochsAheadMax = 50;

// --- Eras

// A new era begins this far above the highest epoch in the metadata and the object store. It is
// more than a partition gains between two updates of the store's era record, also when several
// brokers are replaced.
inline constexpr std::int32_t kEpochsBetweenEras = 1'000'000;

// --- Their relations

// The epochs that a topic's first term takes; later terms take fewer. A promotion adds up to 1/8.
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
