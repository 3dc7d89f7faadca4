#include "cmd/moldau/schema/schema_calls.h"

#include <utility>

#include "base/result.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/text_escape.h"

namespace moldau::cmd {
namespace {

rt::Task<int> run_schema_task(client::Cluster* cluster, const SchemaOptions* options) {
  // An empty variable of a script must not turn a subject's setting into that of all.
  if (options->subject && options->subject->empty()) {
    print_error("the subject is empty");
    co_return kExitUsage;
  }
  const auto registry = options->registry.open(*cluster);
  if (!registry) {
    print_error(registry.error());
    co_return kExitUsage;
  }
  const SchemaOutcome outcome = co_await options->task(registry->get(), options);
  co_return outcome ? *outcome : failed(outcome.error());
}

}  // namespace

std::string SchemaOptions::subject_path() const {
  return schema_client::subject_path(subject.value_or(""));
}

std::string SchemaOptions::version_path() const {
  return subject_path() + "/versions/" + (version ? std::to_string(*version) : "latest");
}

SchemaCommand add_schema_command(CLI::App& parent, const char* name, const char* help,
                                 SchemaTask task, Action& action) {
  const auto options = std::make_shared<SchemaOptions>();
  options->task = task;
  CLI::App* command = add_client_command(parent, name, help, options, &run_schema_task, action);
  options->registry.add_to(*command);
  return {.app = command,
          .options = options.get(),
          .subject = command->add_option("subject", options->subject,
                                         "The subject, such as orders-value")};
}

rt::Task<schema_client::Result<boost::json::value>> ask_registry(schema_client::Registry* registry,
                                                                 const char* method,
                                                                 std::string target,
                                                                 boost::json::value body) {
  schema_client::Call call{.method = method,
                           .target = std::move(target),
                           .body = body.is_null() ? "" : boost::json::serialize(body)};
  const std::string text = CO_TRY(co_await registry->body_of(std::move(call)));
  boost::json::error_code malformed;
  boost::json::value document = boost::json::parse(text.empty() ? "null" : text, malformed);
  if (!malformed) co_return document;
  co_return schema_client::fail(schema_client::ErrorKind::kRefused,
                                registry->name() + " does not respond in JSON; is it a registry?");
}

boost::json::value member_of(const boost::json::value& document, std::string_view name) {
  const auto* member = document.is_object() ? document.get_object().if_contains(name) : nullptr;
  if (member == nullptr) return nullptr;
  return *member;
}

std::string shown_value(const boost::json::value& value) {
  return value.is_string() ? printable(value.get_string()) : json_text(value);
}

}  // namespace moldau::cmd
