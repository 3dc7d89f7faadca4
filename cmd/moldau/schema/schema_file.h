// A schema in a file, as the body of a call that registers or checks it.
#pragma once

#include <expected>
#include <string>
#include <vector>

#include <CLI/CLI.hpp>
#include <boost/json.hpp>

namespace moldau::cmd {

struct SchemaFile {
  std::string path;                     // "-" is standard input
  std::string type;                     // empty: told by the name, or else by the content
  std::vector<std::string> references;  // NAME=SUBJECT:VERSION
  bool normalize = false;

  void add_to(CLI::App& command);
  // The error is a sentence, and one of usage.
  [[nodiscard]] std::expected<boost::json::object, std::string> body() const;
};

}  // namespace moldau::cmd
