// Topics in memory, for tests of queries: a Source that counts what it is asked.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "serde/framing.h"
#include "sql/query.h"

namespace moldau::sql::testing {

class MemorySource final : public Source, public Observer {
 public:
  using MaybeText = std::optional<std::string>;
  struct Topic {
    std::vector<std::vector<KeptRow>> partitions;
    bool indexed = false;
    Offsets starts;  // empty: 0
    std::uint64_t truncations = 0;
    bool whole = true;
  };

  Topic& add_topic(const std::string& name, std::size_t partitions, bool indexed = false) {
    return topics_[base::TopicName(name)] = {
               .partitions = std::vector<std::vector<KeptRow>>(partitions), .indexed = indexed};
  }
  const Row& add(const std::string& topic, int partition, const MaybeText& key,
                 const MaybeText& value, std::int64_t time = 1000,
                 const std::vector<record::NewHeader>& headers = {}) {
    const auto bytes = [](const MaybeText& text) {
      return text ? std::optional(base::as_bytes(*text)) : std::nullopt;
    };
    auto& log =
        topics_.at(base::TopicName(topic)).partitions.at(static_cast<std::size_t>(partition));
    const record::NewRecord record{.timestamp = base::Timestamp(time),
                                   .key = bytes(key),
                                   .value = bytes(value),
                                   .headers = headers};
    return log.emplace_back(base::PartitionIndex(partition), base::Offset(std::ssize(log)), record)
        .row();
  }

  Result<std::vector<base::TopicName>> topics() override {
    std::vector<base::TopicName> names;
    for (const auto& [name, topic] : topics_) names.push_back(name);
    return names;
  }
  Result<Offsets> starts(const base::TopicName& topic) override {
    Offsets offsets = topics_.at(topic).starts;
    offsets.resize(topics_.at(topic).partitions.size());
    return offsets;
  }
  Result<Extent> extent(const base::TopicName& topic) override {
    if (!topics_.at(topic).whole) return fail(ErrorKind::kTransient, "it is not whole");
    return Extent{*starts(topic), *ends(topic), topics_.at(topic).truncations};
  }
  Result<Offsets> ends(const base::TopicName& topic) override {
    if (held_ends) return *held_ends;
    return high_watermarks(topic);
  }
  Result<Offsets> high_watermarks(const base::TopicName& topic) override {
    Offsets offsets;
    for (const auto& log : topics_.at(topic).partitions) offsets.emplace_back(std::ssize(log));
    return offsets;
  }
  Result<Offsets> offsets_at(const base::TopicName& topic, base::Timestamp time) override {
    Offsets offsets;
    for (const auto& log : topics_.at(topic).partitions) {
      const auto found = std::ranges::find_if(
          log, [&](const KeptRow& one) { return one.row().record.timestamp >= time; });
      offsets.push_back(found == log.end() ? base::kNoOffset : found->row().record.offset);
    }
    return offsets;
  }
  std::unique_ptr<Reader> read(const base::TopicName& topic, std::vector<Range> ranges) override {
    return std::make_unique<InThrees>(*this, topics_.at(topic), ranges.at(0));
  }
  Result<std::optional<std::vector<Versions>>> look_up(const base::TopicName& name,
                                                       const std::vector<std::string>& keys,
                                                       const Offsets& below) override {
    const Topic& topic = topics_.at(name);
    if (!topic.indexed) return std::nullopt;
    ++lookups;
    std::vector<Versions> all;
    for (const std::string& key : keys) {
      Versions& versions = all.emplace_back();
      for (std::size_t i = 0; i < topic.partitions.size(); ++i) {
        const auto& log = topic.partitions[i];
        const auto found = std::find_if(log.rbegin(), log.rend(), [&](const KeptRow& one) {
          const record::RecordView& record = one.row().record;
          return record.key && base::as_text(*record.key) == key &&
                 (below.empty() || record.offset < below[i]) && record.offset >= (*starts(name))[i];
        });
        if (found != log.rend()) versions.push_back(*found);
      }
    }
    return all;
  }
  // As {"schema":"id 7","text":"PAYLOAD"}. The payload "bad" fits no schema.
  Result<bool> decode(base::Bytes bytes, std::optional<base::Bytes> header,
                      std::string& out) override {
    const std::optional<serde::Framed> framed = serde::unframe(bytes, header);
    if (!framed) return false;
    if (decode_failure) return std::unexpected(*decode_failure);
    const std::string text(base::as_text(framed->payload));
    if (text == "num") return false;  // as eight bytes that cannot be decoded
    if (text == "bad") return fail(ErrorKind::kRecord, "it does not fit");
    out += R"({"schema":")" + serde::describe(framed->schema) + R"(","text":")" + text + "\"}";
    return true;
  }

  void notice(const std::string& text) override { notices.push_back(text); }
  bool tolerates(const std::string&) override { return tolerant; }
  bool carry_on(const Progress&) override { return checks_left-- > 0; }

  bool tolerant = false;
  std::size_t fetched = 0;  // records
  std::size_t lookups = 0;  // requests
  std::optional<Error> read_failure;
  std::optional<Error> decode_failure;
  std::function<void()> after_chunk;  // called once
  std::optional<Offsets> held_ends;   // by an open transaction
  std::int64_t checks_left = 1'000'000'000;
  std::vector<std::string> notices;

 private:
  // Each chunk has bytes of its own, so that a sanitizer sees who keeps a row too long.
  class InThrees final : public Reader {
   public:
    InThrees(MemorySource& source, const Topic& topic, Range range)
        : source_(&source), topic_(&topic), range_(range) {}
    Result<Chunk> next() override {
      if (source_->read_failure) return std::unexpected(*source_->read_failure);
      const auto& log = topic_->partitions.at(static_cast<std::size_t>(range_.partition.value()));
      const auto copies = std::make_shared<std::vector<KeptRow>>();
      Chunk chunk{.owner = copies};
      for (; range_.from < range_.end && chunk.rows.size() < 3; range_.from += 1) {
        const Row& row = log.at(static_cast<std::size_t>(range_.from.value())).row();
        chunk.rows.push_back(copies->emplace_back(row).row());
      }
      source_->fetched += chunk.rows.size();
      if (const auto call = std::exchange(source_->after_chunk, nullptr)) call();
      chunk.rest = {range_};
      chunk.last = range_.from >= range_.end;
      return chunk;
    }

   private:
    MemorySource* source_;
    const Topic* topic_;
    Range range_;
  };

  std::map<base::TopicName, Topic> topics_;
};

// The rest of a query's rows as "a|b;c|d", and then "error: ..." if it fails.
inline std::string rows_of(Query& query) {
  std::string text;
  for (bool first = true;; first = false) {
    const Result<bool> stepped = query.step();
    if (stepped && !*stepped) return text;
    if (!first) text += ';';
    if (!stepped) return text + "error: " + stepped.error().message;
    for (std::size_t i = 0; i < query.columns().size(); ++i) {
      const std::optional<base::Bytes> bytes = query.bytes(i);
      text += i > 0 ? "|" : "";
      text += bytes ? base::as_text(*bytes) : "NULL";
    }
  }
}

inline std::string answer(MemorySource& source, const std::string& sql) {
  source.fetched = 0;
  source.lookups = 0;
  source.notices.clear();
  const auto query = Query::prepare(source, source, sql, Query::Mode::kOnce);
  return query ? rows_of(**query) : "refused: " + query.error().message;
}

// The topic t, with these values and no keys.
inline MemorySource with_values(const std::vector<MemorySource::MaybeText>& values) {
  MemorySource source;
  source.add_topic("t", 1);
  for (const MemorySource::MaybeText& value : values) source.add("t", 0, std::nullopt, value);
  return source;
}

#define EXPECT_SAYS(text, part)                             \
  do {                                                      \
    const std::string said = (text);                        \
    EXPECT_TRUE(said.contains(part)) << "it says " << said; \
  } while (false)

}  // namespace moldau::sql::testing
