// Each danger that the table of findings gives to MoldauDanger, on a sound node with one thing
// changed.
#include <map>
#include <memory>
#include <set>
#include <string>

#include <gtest/gtest.h>

#include "metadata/delta.h"
#include "metrics/metrics_parts.h"
#include "survey/rule_table.h"

namespace moldau::console {
namespace {

struct JudgedNode {
  JudgedNode() {
    metrics.node.node_id = base::BrokerId(1);
    metrics.check_inputs.log_dirs = {"/var/lib/moldau"};
    metrics.check_inputs.settings.file = {{"process.roles", "broker"},
                                          {"node.id", "1"},
                                          {"controller.quorum.voters", "9@controller:9093"},
                                          {"controller.listener.names", "CONTROLLER"},
                                          {"listeners", "PLAINTEXT://:9092"},
                                          {"advertised.listeners", "PLAINTEXT://kafka1:9092"}};
    add_broker(1, false);
    add_broker(2, false);
    apply(wire::TopicRecord{.name = base::TopicName("t"), .topic_id = base::TopicId({7, 7})});
    metrics.groups.members[base::GroupId("g")] = 1;
    metrics.groups.lags.push_back({.group = base::GroupId("g"),
                                   .committed = base::Offset(5),
                                   .start = base::Offset(5),
                                   .end = base::Offset(9)});
    metrics.check_inputs.residency.emplace_back().copies.emplace_back().allowed = true;
  }

  void apply(wire::MetadataRecord record) {
    ASSERT_TRUE(delta.apply({.record = std::move(record)}));
    metrics.check_inputs.image = std::make_shared<const metadata::Image>(delta.image());
  }
  void add_broker(int id, bool fenced) {
    apply(wire::RegisterBrokerRecord{
        .broker_id = base::BrokerId(id),
        .end_points = {{.name = "PLAINTEXT", .host = "kafka" + std::to_string(id), .port = 9092}},
        .fenced = fenced});
  }
  void set(const std::string& key, const std::string& value) {
    metrics.check_inputs.settings.file[key] = value;
  }
  [[nodiscard]] std::string page() const {
    MetricsText text;
    add_danger_metrics(text, metrics);
    return text.take();
  }
  [[nodiscard]] std::set<std::string_view> dangers() const {
    const std::string text = page();
    std::set<std::string_view> names;
    for (const survey::Rule& rule : survey::kRules) {
      if (text.contains("{finding=\"" + std::string(rule.name) + "\"} 1\n"))
        names.insert(rule.name);
    }
    return names;
  }

  metadata::Delta delta{metadata::Image()};
  NodeMetrics metrics;
};

struct DangerCause {
  std::string_view finding;
  void (*cause)(JudgedNode&);
};

constexpr DangerCause kDangerCauses[] = {
    {"broker-away", [](JudgedNode& n) { n.add_broker(3, true); }},
    {"unclean-election", [](JudgedNode& n) { n.set("unclean.leader.election.enable", "true"); }},
    {"unclean-election",
     [](JudgedNode& n) {
       n.metrics.check_inputs.settings.dynamic_default["unclean.leader.election.enable"] = "true";
     }},
    {"unclean-election",
     [](JudgedNode& n) {
       n.apply(wire::ConfigRecord{
           .resource_type = static_cast<std::int8_t>(metadata::ResourceType::kTopic),
           .resource_name = "t",
           .name = "unclean.leader.election.enable",
           .value = "True"});
     }},
    {"group-lost-records", [](JudgedNode& n) { n.metrics.groups.lags[0].start = base::Offset(6); }},
    {"open-listener",
     [](JudgedNode& n) {
       n.set("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
       n.set("super.users", "User:ANONYMOUS");
     }},
    {"guard-not-enforced", [](JudgedNode& n) { n.set("alter.config.policy.class.name", "a.B"); }},
    {"copy-outside-regions",
     [](JudgedNode& n) { n.metrics.check_inputs.residency[0].copies[0].allowed = false; }},
    {"data-in-tmp", [](JudgedNode& n) { n.metrics.check_inputs.log_dirs = {"/tmp/data"}; }},
    {"message-above-request", [](JudgedNode& n) { n.set("message.max.bytes", "200000000"); }},
    {"no-cleaner", [](JudgedNode& n) { n.set("log.cleaner.enable", "false"); }},
    {"advertised-loopback",
     [](JudgedNode& n) { n.set("advertised.listeners", "PLAINTEXT://localhost:9092"); }},
};

TEST(DangerMetrics, ANodeFindsEachDangerThatTheTableGivesIt) {
  std::set<std::string_view> caused;
  for (const auto& [finding, cause] : kDangerCauses) {
    JudgedNode node;
    cause(node);
    EXPECT_EQ(node.dangers(), std::set{finding});
    caused.insert(finding);
  }
  for (const survey::Rule& rule : survey::kRules) {
    EXPECT_EQ(caused.contains(rule.name), rule.cover.alert == survey::kByDanger.alert) << rule.name;
  }
}

// The sound node has an open listener without an authorizer, which is a warning.
TEST(DangerMetrics, AWarningIsNoDanger) {
  JudgedNode node;
  node.metrics.groups.lags[0].start = base::Offset(6);
  node.metrics.groups.members.clear();
  EXPECT_TRUE(node.dangers().empty()) << node.page();
  EXPECT_TRUE(node.page().contains("moldau_dangers{finding=\"open-listener\"} 0\n"));
}

TEST(DangerMetrics, ADiskFillsByItsShareAndNotByItsBytes) {
  constexpr std::uint64_t kPercent = 10'000'000'000;
  JudgedNode node;
  node.metrics.disks = {{"/a", {.total_bytes = 100 * kPercent, .free_bytes = 2 * kPercent}},
                        {"/b", {.total_bytes = 100 * kPercent, .free_bytes = 10 * kPercent}}};
  const std::string page = node.page();
  EXPECT_TRUE(page.contains("moldau_disk_size_bytes{directory=\"/a\"} 1000000000000\n")) << page;
  EXPECT_TRUE(page.contains("moldau_disk_filling{directory=\"/a\"} 1\n")) << page;
  EXPECT_TRUE(page.contains("moldau_disk_filling{directory=\"/b\"} 0\n")) << page;
}

}  // namespace
}  // namespace moldau::console
