#include "config/describe.h"

#include <algorithm>

#include <gtest/gtest.h>

namespace moldau::config {
namespace {

std::string_view reason_of(const std::vector<Entry>& entries, std::string_view key) {
  const auto entry = std::ranges::find(entries, key, &Entry::name);
  EXPECT_NE(entry, entries.end()) << key;
  return entry == entries.end() ? "" : reason_without_effect(entry->documentation);
}

// Who changes a setting has nothing else to see that by.
TEST(DescribeConfigs, DocumentationTellsClientsWhatHasNoEffect) {
  const std::vector<Entry> group = describe_group({}, {{"share.session.timeout.ms", "50000"}});
  EXPECT_EQ(reason_of(group, "share.session.timeout.ms"), "");
  EXPECT_EQ(reason_of(group, "consumer.session.timeout.ms"), "");
  EXPECT_EQ(reason_of(describe_client_metrics({}), "interval.ms"),
            "metrics of clients are not collected yet");
  const std::vector<Entry> topic = describe_topic({}, {});
  EXPECT_EQ(reason_of(topic, "local.retention.ms"), "");
  EXPECT_EQ(reason_of(topic, "retention.ms"), "");
  EXPECT_EQ(reason_without_effect("What Apache Kafka says of a key."), "");
}

}  // namespace
}  // namespace moldau::config
