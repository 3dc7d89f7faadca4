// The Source that is a Kafka cluster. It needs Describe and Read on the topics, and a registry only
// to decode.
#pragma once

#include <map>
#include <memory>
#include <set>

#include "client/key_lookup.h"
#include "schema_client/decoder.h"
#include "schema_client/latest_versions.h"
#include "sql/blocking_client.h"
#include "sql/source.h"

namespace moldau::sql {

namespace internal {
class LogWatch;
}  // namespace internal

class ClusterSource final : public Source {
 public:
  // All outlive it, and it outlives its readers.
  ClusterSource(BlockingClient& client, Observer& observer, schema_client::Registry& registry);
  ~ClusterSource() override;

  Result<std::vector<base::TopicName>> topics() override;
  Result<Offsets> starts(const base::TopicName& topic) override;
  Result<Offsets> ends(const base::TopicName& topic) override;
  Result<Extent> extent(const base::TopicName& topic) override;
  Result<Offsets> high_watermarks(const base::TopicName& topic) override;
  Result<Offsets> offsets_at(const base::TopicName& topic, base::Timestamp time) override;
  std::unique_ptr<Reader> read(const base::TopicName& topic, std::vector<Range> ranges) override;
  Result<std::optional<std::vector<Versions>>> look_up(const base::TopicName& topic,
                                                       const std::vector<std::string>& keys,
                                                       const Offsets& below) override;
  void plan_decoding(const schema_client::ReadingPlan& plan) override;
  Result<bool> decode(base::Bytes bytes, std::optional<base::Bytes> header,
                      std::string& out) override;

 private:
  class RangeReader;

  // Fails when the name has come to mean another topic, whose offsets mean other records.
  rt::Task<client::ClientResult<client::TopicInfo>> same_topic(base::TopicName topic);
  rt::Task<client::ClientResult<Offsets>> list_offsets(base::TopicName topic, base::Timestamp time,
                                                       bool committed = true);
  rt::Task<client::ClientResult<Extent>> watch(base::TopicName topic);
  rt::Task<bool> may_have_index(base::TopicName topic);
  rt::Task<client::ClientResult<std::optional<std::vector<Versions>>>> ask_index(
      client::KeyQuery query);
  void warn_of_decoding(const schema_client::Encoded& encoded);

  BlockingClient* client_;
  Observer* observer_;
  schema_client::Registry* registry_;
  std::unique_ptr<schema_client::LatestVersions> versions_;
  bool asked_for_doubts_ = false;
  std::set<std::string> warned_;
  schema_client::Decoder decoder_;  // the loop uses it only while this thread waits
  std::map<base::TopicName, base::TopicId> ids_;
  std::map<base::TopicName, bool> indexed_;
  std::map<base::TopicName, std::unique_ptr<internal::LogWatch>> watches_;
};

}  // namespace moldau::sql
