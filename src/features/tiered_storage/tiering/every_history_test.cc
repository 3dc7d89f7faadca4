// Tries every short sequence of copies, merges, cuts, forks, expiries and take-overs on a real
// manifest, and holds each result against a plain log.
#include <set>

#include "tiering/lost_objects.h"
#include "tiering/replica_test.h"

namespace moldau::tiering::testing {
namespace {

// A plain log has one letter for each offset.
struct Letters {
  base::ProducerId producer;
  char record;
  char commit;
  char abort;
};
constexpr std::array kLetters{Letters{base::ProducerId(1), 'a', 'A', 'x'},
                              Letters{base::ProducerId(2), 'b', 'B', 'y'}};

const Letters& letters_of(char one) {
  return kLetters[std::string_view("aAx").contains(one) ? 0 : 1];
}
std::size_t place_of(Offset offset) { return static_cast<std::size_t>(offset.value()); }
Offset offset_of(std::size_t place) { return Offset(static_cast<std::int64_t>(place)); }

std::vector<logstate::AbortedTxn> plain_aborts(const std::string& log, Offset from, Offset upto) {
  std::vector<logstate::AbortedTxn> aborted;
  std::map<base::ProducerId, Offset> open;
  for (Offset at(0); const char one : log) {
    const Letters& own = letters_of(one);
    const Offset first = open.try_emplace(own.producer, at).first->second;
    if (one != own.record) open.erase(own.producer);
    if (one == own.abort && at >= from && first < upto) {
      aborted.push_back({.producer_id = own.producer,
                         .first_offset = first,
                         .last_offset = at,
                         .last_stable_offset = open.empty() ? at + 1 : open.begin()->second});
    }
    at += 1;
  }
  return aborted;
}

std::vector<Offset> plain_read(const std::string& log, Offset from, Offset upto) {
  std::vector<Offset> committed;
  for (std::size_t at = place_of(from); at < place_of(upto); ++at) {
    const Letters& own = letters_of(log[at]);
    if (log[at] == own.record && log.find(own.commit, at) < log.find(own.abort, at)) {
      committed.push_back(offset_of(at));
    }
  }
  return committed;
}

base::SharedBytes batch_of_letter(char one, Offset at) {
  const Letters& own = letters_of(one);
  record::StoredBatch batch = record::end_txn_batch({.committed = one == own.commit,
                                                     .producer_id = own.producer,
                                                     .producer_epoch = base::ProducerEpoch(0)});
  if (one == own.record) {
    record::BatchBuilder builder({.producer_id = own.producer,
                                  .producer_epoch = base::ProducerEpoch(0),
                                  .base_sequence = base::Sequence(0),
                                  .transactional = true});
    EXPECT_TRUE(builder.add({.timestamp = base::Timestamp(1)}).has_value());
    record::CodecContexts contexts;
    batch = builder.finish(contexts).value();
  }
  batch.assign(at, LeaderEpoch(0));
  return batch.flatten();
}

// Kafka's consumer learns only the first offset of an aborted transaction. It drops the producer's
// records from there until it meets an abort marker.
std::vector<Offset> consume_response(storage::ReadResult response) {
  std::vector<Offset> taken;
  std::set<base::ProducerId> hidden;
  record::BatchIterator batches(response.batches.flatten());
  while (const auto batch = batches.next().value()) {
    const record::BatchHeader& header = batch->header();
    std::erase_if(response.aborted, [&](const logstate::AbortedTxn& txn) {
      if (txn.first_offset <= header.last_offset()) hidden.insert(txn.producer_id);
      return txn.first_offset <= header.last_offset();
    });
    if (header.attributes.control()) {
      const auto marker = record::read_end_txn(header, batch->body()).value();
      if (marker && !marker->committed) hidden.erase(header.producer_id);
    } else if (!hidden.contains(header.producer_id)) {
      taken.push_back(header.base_offset);
    }
  }
  return taken;
}

class EveryHistory : public ::testing::Test {
 protected:
  struct State {
    std::string log;
    std::string steps;
    base::TopicIdPartition id = kId;
    tier::Manifest manifest;
    std::set<std::string> orphans;
  };

  template <class T>
  T must(rt::Task<Result<T>> task) {
    return replica_.run(std::move(task)).value();
  }
  Archive archive() { return replica_.tier().archive(now_.id, {}); }
  void commit() {
    Stored stored = must(archive().load());
    stored.manifest = now_.manifest;
    now_.manifest = must(archive().commit(std::move(stored), inlines_)).manifest;
  }

  // With `merges` the new segment takes in all that are in no page.
  void copy(std::size_t count, bool merges = false) {
    tier::Manifest& manifest = now_.manifest;
    const Offset from = manifest.end;
    logstate::ProducerState producers = must(archive().last_producers(&manifest));
    tier::SegmentBuilder builder(manifest, producers, {}, chunk_bytes_);
    for (const char one : now_.log.substr(place_of(from), count)) {
      builder.add(batch_of_letter(one, builder.end())).value();
    }
    tier::BuiltSegment built =
        builder.finish(archive().new_id(from, {}), plain_aborts(now_.log, from, builder.end()), {});
    if (merges && manifest.segments.size() > 1) {
      base::ByteChain older;
      for (std::size_t i = 0; i + 1 < manifest.segments.size(); ++i) {
        older.append(must(archive().read_chunk(manifest.segments[i], 0)));
      }
      must(archive().merge(&manifest, manifest.segments.size(), std::move(older), &built, {}));
    }
    if (inlines_) manifest.segments.back().inline_index = built.segment.inline_index = built.index;
    must(archive().write_segment(std::move(built)));
  }

  void seal() {
    std::vector<tier::Segment>& segments = now_.manifest.segments;
    const tier::Page page{.segments = {segments.begin(), segments.end() - 1}};
    now_.manifest.pages.push_back(must(archive().write_page(page, {})));
    segments.erase(segments.begin(), segments.end() - 1);
  }

  void expire(Offset start) {
    tier::Manifest& manifest = now_.manifest;
    tier::Expiry expiry(manifest, {.log_start = start, .high_watermark = manifest.end});
    while (expiry.needs_page(manifest)) {
      expiry.drop_from_page(manifest, must(archive().read_page(manifest.pages.front())));
    }
    expiry.finish(manifest);
  }

  // The new history commits what is open, as a link's source may after a rewind.
  void cut(Offset end) {
    now_.manifest =
        must(archive().cut(now_.manifest, {.end = end, .garbage_due = base::Timestamp(0)}));
    now_.log = now_.log.substr(0, place_of(end)) + "ABax";
  }

  Archive move_to_new_topic() {
    commit();
    const Archive old = archive();
    tier::set_homes(now_.manifest, old.prefix());
    now_.id.topic_id = base::TopicId(base::Uuid::random(replica_.loop().rng()));
    return old;
  }

  // A fork aborts what is open. Its source is deleted, so it can rely on none of those objects.
  void fork(Offset end) {
    const Archive source = move_to_new_topic();
    const std::string prefix = archive().prefix();
    tier::Manifest& manifest = now_.manifest;
    manifest.garbage.clear();
    manifest = must(archive().cut(manifest, {.end = end, .inside_batch = true}));
    manifest.segments = must(archive().all_segments(manifest));
    manifest.pages.clear();
    for (tier::Segment& segment : manifest.segments) {
      const tier::ObjectId old = segment.id;
      segment.id.home.clear();
      for (const std::string_view suffix : {".log", ".idx"}) {
        if (suffix == ".idx" && !segment.inline_index.empty()) continue;
        objects()[tier::object_key(prefix, segment.id, suffix)] =
            objects().at(tier::object_key(prefix, old, suffix));
      }
    }
    must(source.erase());
    must(archive().remove_orphans(must(archive().list_orphans(manifest))));
    now_.orphans.clear();
    now_.log = now_.log.substr(0, place_of(end)) + "xaAy";
  }

  // The old cluster is lost between an upload and its commit. The new one aborts what is open.
  void take_over() {
    now_.manifest.state = tier::State::kTakenOver;
    const Archive old = move_to_new_topic();
    now_.manifest.state = tier::State::kLive;
    must(archive().note_inheritance(old.prefix()));
    const std::string upload =
        tier::object_key(old.prefix(), old.new_id(now_.manifest.end, {}), ".log");
    objects().try_emplace(upload);
    now_.orphans.insert(upload);
    now_.log = now_.log.substr(0, place_of(now_.manifest.end)) + "xaAy";
  }

  // The offsets in `lost` yield nothing.
  void check_readers(storage::OffsetRange lost = {}) {
    const Offset end = now_.manifest.end;
    const auto view = std::make_shared<RemoteView>(replica_.tier(), now_.id, replica_.log(), [] {});
    view->publish(std::make_shared<const tier::Manifest>(now_.manifest));
    const auto on_disk = plain_aborts(now_.log, end, end);
    for (Offset from = now_.manifest.start; from < end; from += 1) {
      auto read =
          replica_.run(view->read({.from = from, .upto = end, .bytes_max = 9999}, end, true));
      ASSERT_TRUE(read && read->next_offset > from) << now_.steps;
      read->aborted.insert(read->aborted.end(), on_disk.begin(), on_disk.end());
      std::vector<Offset> wanted = plain_read(now_.log, from, read->next_offset);
      std::erase_if(wanted, [lost](Offset at) { return at >= lost.from && at < lost.upto; });
      ASSERT_EQ(consume_response(*read), wanted)
          << now_.steps << ": a reader of " << now_.log << " from " << from.value();
    }
  }

  std::set<std::string> stored_keys() {
    std::set<std::string> keys;
    for (const auto& [key, object] : objects()) {
      if (tier::parse_object_key(key)) keys.insert(key);
    }
    return keys;
  }

  void check_owners() {
    const Archive own = archive();
    must(own.remove(now_.manifest.garbage));
    std::set<std::string> owned = now_.orphans;
    for (const tier::PageRef& page : now_.manifest.pages) {
      owned.insert(tier::object_key(own.prefix(), page.id, ".page"));
    }
    for (const tier::Segment& segment : must(own.all_segments(now_.manifest))) {
      owned.insert(tier::object_key(own.prefix(), segment.id, ".log"));
      if (!segment.inline_index.empty()) continue;
      owned.insert(tier::object_key(own.prefix(), segment.id, ".idx"));
    }
    ASSERT_EQ(stored_keys(), owned) << now_.steps;
    now_.manifest.garbage.clear();
    commit();
    const sim::Bucket::Objects alive = objects();
    must(own.erase());
    ASSERT_EQ(stored_keys(), std::set<std::string>()) << now_.steps << ", delete";
    objects() = alive;
  }

  void begin(const std::string& log, std::size_t segment_batches, std::size_t upto) {
    objects().clear();
    now_ = {.log = log, .steps = log + " in segments of " + std::to_string(segment_batches)};
    while (place_of(now_.manifest.end) < upto) copy(segment_batches);
  }

  void explore(int depth, const std::function<void()>& check) {
    check();
    ++states_;
    if (depth == 0) return;
    const State state = now_;
    const sim::Bucket::Objects stored = objects();
    const auto attempt = [&](const std::string& name, const std::function<void()>& step) {
      if (HasFailure()) return;
      now_ = state;
      objects() = stored;
      now_.steps += ", " + name;
      step();
      explore(depth - 1, check);
    };
    if (place_of(state.manifest.end) < state.log.size()) {
      attempt("copy", [&] { copy(2); });
      attempt("merge", [&] { copy(SIZE_MAX, true); });
    }
    if (state.manifest.segments.size() > 1) attempt("seal", [&] { seal(); });
    attempt("take over", [&] { take_over(); });
    for (Offset at = state.manifest.start; at <= state.manifest.end; at += 1) {
      const std::string number = std::to_string(at.value());
      attempt("fork at " + number, [&] { fork(at); });
      attempt("cut at " + number, [&] { cut(at); });
      if (at > state.manifest.start) attempt("expire to " + number, [&] { expire(at); });
    }
  }

  sim::Bucket::Objects& objects() { return world_.bucket.objects(); }

  World world_;
  Replica replica_{world_};
  State now_;
  std::size_t chunk_bytes_ = tier::kChunkBytes;
  bool inlines_ = false;
  std::size_t states_ = 0;
};

// Guards: tier
TEST_F(EveryHistory, AReaderFromAnyOffsetGetsWhatAPlainLogGives) {
  for (const std::size_t segment_batches : {2U, 6U}) {
    inlines_ = segment_batches == 2;
    begin("abxaBabbxy", segment_batches, 6);
    explore(3, [this] { check_readers(); });
  }
  EXPECT_GT(states_, 4000U);
}

// Guards: tier
TEST_F(EveryHistory, EachObjectHasOneOwnerAndGoesWithIt) {
  begin("aaxaA", 1, 3);
  explore(3, [this] { check_owners(); });
  EXPECT_GT(states_, 1000U);
}

// Guards: tier
TEST_F(EveryHistory, AStoredIndexWithAnAbortOfAForksSourceHidesNothing) {
  begin("axaAaA", 6, 6);
  tier::BuiltSegment stale{.segment = now_.manifest.segments.back()};
  tier::Index index = must(archive().read_index(stale.segment));
  index.aborted.push_back(plain_aborts("aaaaaaax", Offset(0), Offset(1)).at(0));
  stale.set_index(index);
  objects().at(world_.keys(".idx").at(0)).bytes = stale.index;
  now_.manifest.segments = {stale.segment};
  check_readers();
}

// Guards: tier
TEST_F(EveryHistory, GivingUpLosesOnlyTheLostOffsetsAndEndsTheirTransactions) {
  const std::string log = "abxaBbAayxaAbBax";
  chunk_bytes_ = 100;  // two batches
  for (const std::string loss : {"chunk", "batches", "both objects", "page", "tail"}) {
    for (std::size_t at = 0; at < log.size(); at += loss == "chunk" ? 2 : 4) {
      SCOPED_TRACE(loss + " at " + std::to_string(at));
      if (at == 0 && loss == "tail") continue;
      begin(log, 4, loss == "tail" ? at : log.size());
      storage::OffsetRange lost{offset_of(at), offset_of(at + (loss == "chunk" ? 2 : 4))};
      if (loss != "tail") seal();
      if (loss == "chunk") {
        base::SharedBytes& object = objects().at(world_.keys(".log").at(at / 4)).bytes;
        std::string bytes(object.text());
        (at % 4 == 0 ? bytes.front() : bytes.back()) ^= 1;
        object = base::SharedBytes::copy_of(bytes);
      } else if (loss == "page") {
        lost = {Offset(0), Offset(12)};
        objects().erase(world_.keys(".page").at(0));
      } else if (loss != "tail") {
        objects().erase(world_.keys(".log").at(at / 4));
        if (loss != "batches") objects().erase(world_.keys(".idx").at(at / 4));
      }
      commit();
      const Archive own = archive();
      if (loss != "tail") {
        EXPECT_FALSE(replica_.run(give_up(&own, lost, true, {.from = lost.from}))) << "on a disk";
      }
      for (const bool commits : {false, true}) {
        const Stored before = must(own.load());
        const auto ranges = must(give_up(&own, lost, commits));
        ASSERT_EQ(ranges.size(), 1U);
        EXPECT_TRUE(ranges[0].from == lost.from && ranges[0].upto == lost.upto);
        now_.manifest = must(own.load()).manifest;
        EXPECT_EQ(now_.manifest != before.manifest, commits);
      }
      check_readers(lost);
      EXPECT_FALSE(must(own.last_producers(&now_.manifest)).has_open_transactions());
      EXPECT_TRUE(must(give_up(&own, {Offset(0), Offset(1)}, true)).empty());
    }
  }
}

}  // namespace
}  // namespace moldau::tiering::testing
