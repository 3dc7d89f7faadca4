#include "linker/left_out.h"

#include <utility>
#include <vector>

#include "linker/link_pattern.h"
#include "wire/link_commands.h"

namespace moldau::linker {

rt::Task<> LeftOutTopics::update(rt::Loop* loop, const metadata::Image* image) {
  std::map<std::string, std::vector<std::string_view>, std::less<>> names;
  for (const links::LocalTopic& topic : links::linked_topics(*image)) {
    names[std::string(topic.link())].push_back(topic.name());
    for (const links::Peer& peer : links::peers_of(topic.settings())) {
      names[peer.link].push_back(topic.name());
    }
  }
  std::map<std::string, Matched> before = std::exchange(by_link_, {});
  links::LeftOut left_out;
  for (const links::LinkSpec& link : links::links_in(*image)) {
    Matched& now = by_link_[link.name];
    now.pattern = link.get(wire::link_setting::kTopics);
    Matched& known = before[link.name];
    if (known.pattern != now.pattern) known.topics.clear();
    std::vector<std::string_view> fresh;
    for (const std::string_view name : names[link.name]) {
      auto found = known.topics.extract(std::string(name));
      if (found.empty()) fresh.push_back(name);
      now.topics.insert(std::move(found));
    }
    const std::vector<bool> chosen = co_await chosen_by(loop, now.pattern, fresh);
    for (std::size_t i = 0; i < fresh.size(); ++i) now.topics.emplace(fresh[i], chosen[i]);
    for (const auto& [name, matches] : now.topics) {
      if (!matches) left_out.emplace(link.name, name);
    }
  }
  left_out_ = std::move(left_out);
}

}  // namespace moldau::linker
