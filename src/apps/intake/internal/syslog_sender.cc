// Gets a producer for the sender, and accounts for each message: written or lost.
#include "intake/internal/syslog_sender.h"

#include <functional>
#include <utility>

#include "client/partitioner.h"
#include "rt/call.h"
#include "rt/sleep.h"

namespace moldau::intake {
namespace {

// Then new partitions are used.
constexpr base::Duration kTopicLook = std::chrono::seconds(10);
constexpr base::Duration kTopicRetry = std::chrono::milliseconds(500);

bool is_denial(const client::ClientError& error) {
  return error.code == wire::ErrorCode::kTopicAuthorizationFailed ||
         error.code == wire::ErrorCode::kClusterAuthorizationFailed;
}

rt::Task<std::size_t> ask_batch_bytes(broker::Admin* admin, base::TopicName topic) {
  co_return admin->batch_bytes_max(topic);
}

}  // namespace

SyslogSender::SyslogSender(SyslogLoop& home, broker::LocalClient who, rt::Connection* connection)
    : home_(&home),
      who_(std::move(who)),
      connection_(connection),
      topic_(home.options_->settings->syslog_topic) {
  who_.client_id = "moldau-syslog";
}

rt::Task<> SyslogSender::prepare() {
  rt::Loop& loop = *home_->loop_;
  if (lease_ != nullptr && loop.now() < look_again_) co_return;
  if (lease_ == nullptr) lease_ = home_->clients_.take(who_);
  while (lease_ != nullptr) {
    auto counted = co_await count_partitions(&lease_->cluster, topic_);
    if (counted) partitions_ = *counted;
    if (counted && writer_ == nullptr) co_await adopt_writer();
    if (writer_ != nullptr) {
      look_again_ = loop.now() + kTopicLook;
      co_return;
    }
    unready_ = std::move(counted).error();
    if (is_denial(unready_)) {
      look_again_ = loop.now() + kTopicRetry;
      co_return;
    }
    // A node that does not serve yet refuses the connection.
    if (!unready_.refused) {
      home_->log_.write(base::LogLevel::kWarn, "syslog from {} waits: {}",
                        {who_.peer.host, unready_.message});
    }
    if (!co_await rt::sleep_for(loop, kTopicRetry, home_->scope_.token())) co_return;
  }
}

rt::Task<> SyslogSender::adopt_writer() {
  const SyslogOptions& options = *home_->options_;
  const std::size_t batch_bytes_max = co_await rt::call(*home_->loop_, *options.loops.front(),
                                                        ask_batch_bytes(options.admin, topic_));
  client::ProducerOptions wanted;
  wanted.batch_bytes = std::size_t{512} << 10;
  wanted.buffer_bytes_max = kSenderQueuedBytesMax;
  wanted.delivery_timeout = kSyslogDeliveryMax;
  wanted.restamp_by = std::bind_front(&broker::Admin::stamp_time, options.admin);
  writer_ = co_await Writer::of(lease_.get(), topic_, batch_bytes_max, wanted);
  writer_->deliver_to([this](const client::Delivery& delivery) { settle(delivery); });
}

bool SyslogSender::try_write(const logformat::SyslogFrame& frame, std::string_view source,
                             base::Timestamp now) {
  if (writer_ == nullptr) {
    lose(1, unready_);
    return true;
  }
  const logformat::SyslogReader::Read read = reader_.read(frame, source, now.value() * 1000);
  if (!read.parsed) ++home_->options_->counters->syslog_unparsed;
  const base::Bytes key = base::as_bytes(read.host);
  record_ = {.timestamp = now, .key = key, .value = base::as_bytes(read.json)};
  partition_ = client::partition_of_key(key, partitions_);
  bytes_ = read.json.size();
  home_->queued_bytes_ += bytes_;
  return writer_->producer().try_send(topic_, record_, partition_, bytes_);
}

rt::Task<> SyslogSender::write_last() {
  const auto accepted = co_await writer_->producer().send(topic_, record_, partition_, bytes_);
  if (accepted) co_return;
  home_->queued_bytes_ -= bytes_;
  home_->written_.notify_all();
  lose(1, accepted.error());
}

void SyslogSender::settle(const client::Delivery& delivery) {
  for (const client::DeliveryTag bytes : delivery.tags) home_->queued_bytes_ -= bytes;
  home_->written_.notify_all();
  if (!delivery.base_offset) return lose(delivery.tags.size(), delivery.base_offset.error());
  home_->options_->counters->syslog_written += delivery.tags.size();
}

void SyslogSender::lose(std::size_t count, const client::ClientError& error) {
  if (connection_ != nullptr && is_denial(error)) connection_->close();
  home_->options_->counters->syslog_refused += count;
  home_->log_.write(base::LogLevel::kWarn, "{} syslog messages of {} from {} are lost: {}",
                    {count, who_.principal.to_string(), who_.peer.host, error.message});
}

rt::Task<> SyslogSender::finish() {
  if (writer_ == nullptr) co_return;
  static_cast<void>(co_await writer_->producer().flush());  // settle() has heard of a failure
  writer_->deliver_to(nullptr);
}

}  // namespace moldau::intake
