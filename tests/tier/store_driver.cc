// store_driver KEY=VALUE...: opens the store that a node with these settings would, and makes one
// call for each line of its input. It prints one line for each: "ok" and the result, or the kind of
// the error and its message. A line begins with the timeout in milliseconds; "-" is an empty word.
#include <cstdio>
#include <fstream>
#include <sstream>
#include <string>
#include <unistd.h>
#include <vector>

#include "base/result.h"
#include "config/aws_variables.h"
#include "io/runtime.h"
#include "objects/directory_store.h"
#include "objects/probe.h"
#include "objects/s3_store.h"
#include "rt/disk.h"
#include "rt/work.h"

namespace moldau {
namespace {

using Words = std::vector<std::string>;
using Said = objects::Result<std::string>;

rt::Task<Said> list_page(objects::Store* store, Words words, objects::Limit limit) {
  const objects::Page page = CO_TRY(co_await store->list(
      {.prefix = words[2], .shallow = words[3] == "shallow", .from = words[4]}, limit));
  std::string text = page.next.empty() ? "-" : page.next;
  for (const auto& entry : page.entries) text += " " + entry.key + "=" + std::to_string(entry.size);
  for (const std::string& folder : page.folders) text += " " + folder;
  co_return text;
}

rt::Task<Said> run_call(rt::Loop* loop, objects::Store* store, Words words) {
  const objects::Limit limit{.timeout = std::chrono::milliseconds(std::stoll(words[0]))};
  const std::string& call = words[1];
  const std::string& key = words[2];
  if (call == "list") co_return co_await list_page(store, words, limit);
  if (call == "size") co_return std::to_string(CO_TRY(co_await store->size(key, limit)));
  if (call == "sweep") {
    const std::chrono::milliseconds age(std::stoll(words[3]));
    co_return std::to_string(CO_TRY(co_await store->sweep(key, age, limit)));
  }
  if (call == "get") {
    const objects::Object object = CO_TRY(co_await store->get(key, limit));
    std::ofstream(words[3]) << object.bytes.text();
    co_return object.version.text;
  }
  if (call == "get_range") {
    const auto bytes =
        CO_TRY(co_await store->get_range(key, std::stoull(words[4]), std::stoull(words[5]), limit));
    std::ofstream(words[3]) << bytes.text();
  } else if (call == "put" || call == "put_if") {
    const auto bytes = co_await rt::read_file(loop->disk(), words[3]);
    ASSERT(bytes.has_value());
    if (call == "put_if") {
      const auto expected =
          words[4].empty() ? std::nullopt : std::optional(objects::Version{words[4]});
      co_return CO_TRY(co_await store->put_if(key, *bytes, expected, limit)).text;
    }
    CO_TRY(co_await objects::put_bytes(store, key, *bytes, limit));
  } else if (call == "copy") {
    CO_TRY(co_await store->copy(key, words[3], limit));
  } else if (call == "remove") {
    CO_TRY(co_await store->remove(key, limit));
  } else {
    ASSERT(call == "probe");
    CO_TRY(co_await objects::probe_conditions(loop, store, key, limit));
  }
  co_return "";
}

rt::Task<int> serve_calls(rt::Loop* loop, objects::StoreSettings settings) {
  std::unique_ptr<objects::Store> store;
  if (auto* s3 = std::get_if<objects::S3Settings>(&settings)) {
    s3->copy_part_bytes = 5 << 20;  // the least that S3 takes
    store = objects::open_s3(*loop, *s3, std::make_shared<objects::S3Conditions>());
  } else {
    store = objects::open_directory(*loop, std::get<objects::DirectorySettings>(settings).path);
  }
  std::vector<char> line(8192);
  // It waits off the loop, whose clock would stand still.
  const auto read_line = [&line] { return std::fgets(line.data(), 8192, stdin) != nullptr; };
  while (co_await rt::run_work(*loop, read_line)) {
    std::istringstream text(line.data());
    Words words;
    for (std::string word; text >> word;) words.push_back(word == "-" ? "" : word);
    const Said said = co_await run_call(loop, store.get(), std::move(words));
    const std::string kind(said ? "ok" : to_string(said.error().kind));
    std::printf("%s %s\n", kind.c_str(), (said ? *said : said.error().message).c_str());
    std::fflush(stdout);
  }
  co_return 0;
}

void add_pair(config::Values& values, const std::string& pair) {
  values[pair.substr(0, pair.find('='))] = pair.substr(pair.find('=') + 1);
}

}  // namespace
}  // namespace moldau

int main(int count, char** arguments) {
  using namespace moldau;
  config::Values given;
  config::Values environment;
  for (int i = 1; i < count; ++i) add_pair(given, arguments[i]);
  for (char** entry = environ; *entry != nullptr; ++entry) add_pair(environment, *entry);
  config::Properties properties = config::default_properties("data");
  for (const auto& [key, value] : given) properties.set(key, value);
  config::apply_aws_variables(environment, properties);
  auto settings = objects::read_settings(config::load(properties).config);
  if (!settings) {
    std::printf("settings %s\n", settings.error().c_str());
    return 1;
  }
  auto runtime = io::Runtime::create({.cores = 1, .log_level = base::LogLevel::kWarn});
  ASSERT(runtime.has_value());
  return (*runtime)->run(serve_calls(&(*runtime)->loop(0), std::move(*settings)));
}
