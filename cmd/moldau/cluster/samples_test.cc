#include "cmd/moldau/cluster/samples.h"

#include <gtest/gtest.h>

namespace moldau::cmd {
namespace {

TEST(Samples, CountersAndGaugesKeepTheirLabels) {
  const Metrics metrics = parse_metrics(
      "# HELP up Whether it runs.\n"
      "# TYPE up gauge\n"
      "up 1\n"
      "# TYPE sent_total counter\n"
      "sent_total{topic=\"a b, {c}\",loop=\"0\"} 12.5\n"
      "nonsense\n");
  ASSERT_EQ(metrics.samples.size(), 2u);
  EXPECT_EQ(metrics.help.at("up"), "Whether it runs.");
  EXPECT_EQ(metrics.samples[0].name, "up");
  EXPECT_FALSE(metrics.samples[0].counter);
  EXPECT_EQ(metrics.samples[1].labels, "topic=\"a b, {c}\",loop=\"0\"");
  EXPECT_EQ(metrics.samples[1].value, 12.5);
  EXPECT_TRUE(metrics.samples[1].counter);
}

TEST(Samples, AHistogramBecomesOneSample) {
  const Metrics metrics = parse_metrics(
      "# TYPE took histogram\n"
      "took_bucket{api=\"Fetch\",le=\"0.1\"} 50\n"
      "took_bucket{api=\"Fetch\",le=\"0.2\"} 90\n"
      "took_bucket{api=\"Fetch\",le=\"+Inf\"} 100\n"
      "took_sum{api=\"Fetch\"} 20\n"
      "took_count{api=\"Fetch\"} 100\n");
  ASSERT_EQ(metrics.samples.size(), 1u);
  const Sample& sample = metrics.samples[0];
  EXPECT_EQ(sample.labels, "api=\"Fetch\"");
  EXPECT_EQ(sample.value, 100);
  ASSERT_TRUE(sample.spread.has_value());
  EXPECT_DOUBLE_EQ(sample.spread->mean, 0.2);
  EXPECT_DOUBLE_EQ(sample.spread->median, 0.1);
  EXPECT_DOUBLE_EQ(sample.spread->p99, 0.2);  // above the last bound: at least that
}

}  // namespace
}  // namespace moldau::cmd
