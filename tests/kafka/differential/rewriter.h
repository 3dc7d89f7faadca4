// Visitors of the generated visit_fields() that put aliases in the place of one broker's own names
// in an answer (ToAliases), and back in a request (ToActual). One loop.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "tests/kafka/differential/aliases.h"
#include "wire/api_key.h"
#include "wire/unknown_tag.h"

namespace moldau::differential {

// Calls Derived::rewrite(name, field) for each field, also in nullable ones and lists.
template <class Derived>
class Rewriter {
 public:
  template <class T>
  void value(std::string_view name, T& field, bool) {
    each(name, field);
  }
  template <class T>
  void structure(std::string_view, T& field, bool, std::int16_t version) {
    visit_fields(self(), field, version);
  }
  template <class T>
  void structure(std::string_view, std::optional<T>& field, bool, std::int16_t version) {
    if (field) visit_fields(self(), *field, version);
  }
  template <class T>
  void structs(std::string_view, std::vector<T>& field, bool, std::int16_t version) {
    for (T& element : field) visit_fields(self(), element, version);
  }
  template <class T>
  void structs(std::string_view name, std::optional<std::vector<T>>& field, bool nullable,
               std::int16_t version) {
    if (field) structs(name, *field, nullable, version);
  }
  void unknown_tags(const wire::UnknownTags&, std::uint32_t) {}

 private:
  Derived& self() { return static_cast<Derived&>(*this); }

  template <class T>
  void each(std::string_view name, T& field) {
    self().rewrite(name, field);
  }
  template <class T>
  void each(std::string_view name, std::optional<T>& field) {
    if (field) each(name, *field);
  }
  template <class T>
  void each(std::string_view name, std::vector<T>& field) {
    for (T& element : field) each(name, element);
  }
};

class ToAliases : public Rewriter<ToAliases> {
 public:
  ToAliases(Aliases& aliases, base::Timestamp now, wire::ApiKey api)
      : aliases_(aliases),
        now_(now),
        metadata_log_(api == wire::ApiKey::kDescribeQuorum),
        partition_sets_(api == wire::ApiKey::kConsumerGroupHeartbeat ||
                        api == wire::ApiKey::kConsumerGroupDescribe ||
                        api == wire::ApiKey::kShareGroupHeartbeat ||
                        api == wire::ApiKey::kShareGroupDescribe ||
                        api == wire::ApiKey::kDescribeTransactions) {}

  using Rewriter::value;
  // The partitions of a member or a transaction are a set.
  void value(std::string_view, std::vector<base::PartitionIndex>& partitions, bool) {
    if (partition_sets_) std::ranges::sort(partitions);
  }

  template <class T>
  void rewrite(std::string_view, T&) {}
  void rewrite(std::string_view, base::Uuid& id) { id = aliases_.alias(id); }
  void rewrite(std::string_view, base::ProducerId& id) { id = aliases_.alias(id); }
  void rewrite(std::string_view, base::ByteChain& batches) { batches = aliases_.alias(batches); }
  template <class Tag>
  void rewrite(std::string_view, base::StrongUuid<Tag>& id) {
    id.uuid = aliases_.alias(id.uuid);
  }
  void rewrite(std::string_view, std::string& text) { text = aliases_.alias(std::move(text)); }
  void rewrite(std::string_view, base::Timestamp& time) {
    if (std::abs(time.value() - now_.value()) < kNearMs) time = kNow;
  }
  // How long the metadata log is by now, and how much room the disk has, is the moment's.
  void rewrite(std::string_view name, std::int64_t& number) {
    if (name == "finalized_features_epoch" || name == "usable_bytes")
      number = std::min<std::int64_t>(number, 1);
  }
  void rewrite(std::string_view, base::Offset& offset) {
    if (metadata_log_) offset = std::min(offset, base::Offset(1));
  }
  void rewrite(std::string_view, base::LeaderEpoch& epoch) {
    if (metadata_log_) epoch = std::min(epoch, base::LeaderEpoch(1));
  }
  void rewrite(std::string_view name, std::uint16_t& port) {
    if (name == "port") port = static_cast<std::uint16_t>(aliases_.alias_port(port));
  }
  void rewrite(std::string_view name, std::int32_t& number) {
    if (name == "port") number = aliases_.alias_port(number);
    if (name == "session_id") number = aliases_.alias_session(number);
  }

 private:
  static constexpr std::int64_t kNearMs = 600'000;

  Aliases& aliases_;
  base::Timestamp now_;
  bool metadata_log_;
  bool partition_sets_;
};

class ToActual : public Rewriter<ToActual> {
 public:
  explicit ToActual(const Aliases& aliases) : aliases_(aliases) {}

  template <class T>
  void rewrite(std::string_view, T&) {}
  void rewrite(std::string_view, base::Uuid& id) { id = aliases_.actual(id); }
  void rewrite(std::string_view, base::ProducerId& id) { id = aliases_.actual(id); }
  void rewrite(std::string_view, base::ByteChain& batches) { batches = aliases_.actual(batches); }
  template <class Tag>
  void rewrite(std::string_view, base::StrongUuid<Tag>& id) {
    id.uuid = aliases_.actual(id.uuid);
  }
  void rewrite(std::string_view, std::string& text) { text = aliases_.actual(std::move(text)); }
  void rewrite(std::string_view name, std::int32_t& number) {
    if (name == "session_id") number = aliases_.actual_session(number);
  }

 private:
  const Aliases& aliases_;
};

}  // namespace moldau::differential
