#include "metrics/metrics.h"

#include "metrics/metrics_parts.h"

namespace moldau::console {

std::optional<std::string> metrics_text(std::string_view names, const broker::Admin& admin,
                                        const NodeMetrics& metrics) {
  const bool own = names == "moldau" || names == "both";
  const bool kafka = names == "kafka" || names == "both";
  if (!own && !kafka) return std::nullopt;
  MetricsText text(metrics.visible);
  if (own) {
    add_own_metrics(text, admin, metrics);
    add_danger_metrics(text, metrics);
    add_relay_metrics(text, metrics.node);
    for (const broker::MetricFamily& family : metrics.features) text.family(family);
  }
  if (kafka) {
    add_kafka_metrics(text, admin, metrics);
    add_kafka_exporter_metrics(text, metrics);
  }
  if (metrics.process) add_process_metrics(text, *metrics.process);
  return text.take();
}

// Names that Prometheus' client libraries have given them in every language.
void add_process_metrics(MetricsText& text, const rt::ProcessStats& process) {
  text.single("process_start_time_seconds", "gauge",
              "When the process started, in seconds since 1970; a change is a restart.",
              static_cast<double>(process.started.value()) / 1e3);
  text.single("process_cpu_seconds_total", "counter",
              "CPU time of the process, that in the kernel included.", seconds(process.cpu));
  text.single("process_resident_memory_bytes", "gauge", "Memory that the process occupies.",
              static_cast<double>(process.resident_bytes));
  text.single("process_open_fds", "gauge", "Open files and connections.",
              static_cast<double>(process.open_files));
  text.single("process_max_fds", "gauge",
              "The most files and connections that the process may have open.",
              static_cast<double>(process.open_files_max));
}

}  // namespace moldau::console
