// Words what the decoder could not do.
#include "web/internal/view_decoder.h"

#include <utility>

namespace moldau::web {

ViewDecoder::ViewDecoder(client::Cluster& cluster)
    : registry_(cluster, kSchemaPatience),
      decoder_(registry_, {.cache_bytes_max = kViewSchemaBytesMax}),
      made_(cluster.loop().now()) {}

bool ViewDecoder::is_old() const {
  return registry_.loop().now() - made_ > std::chrono::seconds(30);
}

std::optional<Decoding> ViewDecoder::decode(base::Bytes bytes, std::optional<base::Bytes> header) {
  using schema_client::ErrorKind;
  using State = Decoding::State;
  const schema_client::Encoded encoded{.bytes = bytes, .header = header};
  const auto name = schema_client::schema_named_by(encoded);
  if (!name) return std::nullopt;
  std::string json;
  const auto decoded = decoder_.decode_known(encoded, json);
  if (decoded) {
    if (const auto& doubt = decoded->doubt) record_doubt_ = doubt->text();
    return Decoding{State::kDone, *name, std::string(name_of(decoded->format)), std::move(json),
                    schema_client::later_message_of(encoded, *decoded->writer)};
  }
  const ErrorKind kind = decoded.error().kind;
  if (kind == ErrorKind::kNotFetched && fetches_ < kViewSchemaFetchesMax) {
    return Decoding{State::kWaits, *name, {}, {}};
  }
  // JSON needs no schema to be read.
  const auto framed = serde::unframe(bytes, header);
  const std::string_view payload = framed ? base::as_text(framed->payload) : "";
  if ((payload.starts_with('{') || payload.starts_with('[')) && logformat::is_json(payload)) {
    return Decoding{State::kDone, *name, "JSON", std::string(payload)};
  }
  if (kind == ErrorKind::kNotFramed || schema_client::may_be_number(encoded)) return std::nullopt;
  return Decoding{
      State::kFailed,
      *name,
      {},
      kind == ErrorKind::kOff
          ? "the cluster has no schema registry: set moldau.registry.listener on every "
            "broker, or use `moldau consume --decode --registry URL`"
      : kind == ErrorKind::kNotFetched
          ? "these records name more than " + std::to_string(kViewSchemaFetchesMax) + " schemas"
          : decoded.error().message};
}

rt::Task<> ViewDecoder::fetch(serde::SchemaName name) {
  ++fetches_;
  const auto found = co_await decoder_.fetch(name);  // decode() tells of its error
  if (found && std::holds_alternative<std::int32_t>(name)) found_an_id_ = true;
}

rt::Task<std::string> ViewDecoder::doubt_about(std::string topic) {
  if (found_an_id_ && !doubt_) {
    const auto own = co_await registry_.check_ids_of(std::move(topic));
    doubt_ = own ? "" : own.error().message;
  }
  co_return doubt_ && !doubt_->empty() ? *doubt_ : record_doubt_;
}

}  // namespace moldau::web
