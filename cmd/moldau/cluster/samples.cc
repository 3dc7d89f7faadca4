#include "cmd/moldau/cluster/samples.h"

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <utility>

#include "base/text.h"

namespace moldau::cmd {
namespace {

constexpr std::string_view kBucketEnd = "_bucket";
constexpr std::string_view kSumEnd = "_sum";
constexpr std::string_view kCountEnd = "_count";

struct Bucket {
  double up_to = 0;
  double count = 0;  // of this and all before
};

struct Histogram {
  std::size_t at = 0;  // its sample
  std::vector<Bucket> buckets;
  double sum = 0;
};

// "reason{" -> up to the label that ends at the closing quote; labels hold commas only in quotes.
std::vector<std::string_view> split_labels(std::string_view labels) {
  std::vector<std::string_view> parts;
  std::size_t from = 0;
  bool quoted = false;
  for (std::size_t at = 0; at < labels.size(); ++at) {
    if (labels[at] == '\\') {
      ++at;
    } else if (labels[at] == '"') {
      quoted = !quoted;
    } else if (labels[at] == ',' && !quoted) {
      parts.push_back(labels.substr(from, at - from));
      from = at + 1;
    }
  }
  if (from < labels.size()) parts.push_back(labels.substr(from));
  return parts;
}

// Takes the label "le" out of the labels and yields its number.
double take_bound(std::string& labels) {
  double bound = HUGE_VAL;
  std::string rest;
  for (const std::string_view part : split_labels(labels)) {
    if (part.starts_with("le=\"")) {
      bound = std::strtod(std::string(part.substr(4)).c_str(), nullptr);
    } else {
      base::append_listed(rest, part, ",");
    }
  }
  labels = std::move(rest);
  return bound;
}

// In the middle of the bucket where that part of all values is reached, spread evenly within it.
double quantile(const std::vector<Bucket>& buckets, double part) {
  if (buckets.empty()) return 0;
  const double wanted = buckets.back().count * part;
  Bucket before;
  for (const Bucket& bucket : buckets) {
    if (bucket.count >= wanted && bucket.count > before.count) {
      if (std::isinf(bucket.up_to)) return before.up_to;
      const double within = (wanted - before.count) / (bucket.count - before.count);
      return before.up_to + (bucket.up_to - before.up_to) * within;
    }
    before = bucket;
  }
  return before.up_to;
}

class Parser {
 public:
  void line(std::string_view text) {
    if (text.starts_with("# ")) {
      comment(text.substr(2));
      return;
    }
    const std::size_t brace = text.find('{');
    const std::size_t close = text.rfind('}');
    const bool labelled = brace != std::string_view::npos && close != std::string_view::npos;
    const std::size_t blank = text.find(' ', labelled ? close : 0);
    if (text.empty() || blank == std::string_view::npos) return;
    Sample sample{.name = std::string(text.substr(0, labelled ? brace : blank))};
    if (labelled) sample.labels = text.substr(brace + 1, close - brace - 1);
    sample.value = std::strtod(std::string(text.substr(blank + 1)).c_str(), nullptr);
    if (!add_to_histogram(sample)) {
      sample.counter = types_[sample.name] == "counter";
      result_.samples.push_back(std::move(sample));
    }
  }

  Metrics take() {
    for (const auto& [key, histogram] : histograms_) {
      Sample& sample = result_.samples[histogram.at];
      const double mean = sample.value > 0 ? histogram.sum / sample.value : 0;
      sample.spread = Sample::Spread{.mean = mean,
                                     .median = quantile(histogram.buckets, 0.5),
                                     .p99 = quantile(histogram.buckets, 0.99)};
    }
    return std::move(result_);
  }

 private:
  // "HELP name text" and "TYPE name type".
  void comment(std::string_view text) {
    const std::string_view kind = text.substr(0, text.find(' '));
    if (kind.size() == text.size()) return;
    text.remove_prefix(kind.size() + 1);
    const std::string name(text.substr(0, text.find(' ')));
    const std::string rest(name.size() < text.size() ? text.substr(name.size() + 1) : "");
    if (kind == "HELP") result_.help[name] = rest;
    if (kind == "TYPE") types_[name] = rest;
  }

  bool add_to_histogram(Sample& sample) {
    for (const std::string_view end : {kBucketEnd, kSumEnd, kCountEnd}) {
      if (!sample.name.ends_with(end)) continue;
      const std::string name = sample.name.substr(0, sample.name.size() - end.size());
      const auto type = types_.find(name);
      if (type == types_.end() || type->second != "histogram") continue;
      const double bound = end == kBucketEnd ? take_bound(sample.labels) : 0;
      const auto [found, is_new] = histograms_.try_emplace({name, sample.labels});
      Histogram& histogram = found->second;
      if (is_new) {
        histogram.at = result_.samples.size();
        result_.samples.push_back({.name = name, .labels = sample.labels, .counter = true});
      }
      if (end == kBucketEnd) histogram.buckets.push_back({.up_to = bound, .count = sample.value});
      if (end == kSumEnd) histogram.sum = sample.value;
      if (end == kCountEnd) result_.samples[histogram.at].value = sample.value;
      return true;
    }
    return false;
  }

  Metrics result_;
  std::map<std::string, std::string> types_;
  std::map<std::pair<std::string, std::string>, Histogram> histograms_;
};

}  // namespace

Metrics parse_metrics(std::string_view text) {
  Parser parser;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    std::string_view line = text.substr(0, end);
    if (line.ends_with('\r')) line.remove_suffix(1);
    parser.line(line);
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return parser.take();
}

}  // namespace moldau::cmd
