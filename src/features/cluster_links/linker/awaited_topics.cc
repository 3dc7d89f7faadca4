#include "linker/awaited_topics.h"

#include <algorithm>
#include <string>
#include <vector>

#include "linker/link_pattern.h"
#include "links/controller_policy.h"
#include "links/description.h"
#include "wire/link_commands.h"

namespace moldau::linker {

rt::Task<> remove_topics_of_links(rt::Loop* loop, broker::ImagePtr image, broker::PacedLog* log,
                                  std::set<base::TopicName>* names) {
  for (const links::LinkSpec& link : links::links_in(*image)) {
    if (link.merges()) continue;
    const std::string pattern(link.get(wire::link_setting::kTopics));
    std::vector<base::TopicName> asked;
    std::vector<std::string_view> views;
    for (const base::TopicName& name : *names) views.push_back(name.view());
    const std::vector<bool> chosen = co_await chosen_by(loop, pattern, views);
    for (std::size_t i = 0; i < views.size(); ++i) {
      if (chosen[i] && !views[i].starts_with("__")) asked.emplace_back(views[i]);
    }
    if (asked.empty()) continue;
    const auto topics = links::topics_of_link(*image, link.name);
    const auto open =
        std::ranges::count(topics, config::LinkState::kOpen, &links::LocalTopic::state);
    // Once all topics of the link are promoted, the applications create their topics here.
    if (open > 0 && open == std::ssize(topics)) continue;
    const std::vector<std::string_view> deleted = links::deleted_mirrors(*image, link.name);
    for (const base::TopicName& name : asked) {
      if (topics.empty() && std::ranges::count(deleted, name.view()) == 0) continue;
      names->erase(name);
      log->write(base::LogLevel::kInfo,
                 "a client has asked for topic {topic}, which is not created because link {link} "
                 "would mirror it. If clients are to write it here, run moldau topic create",
                 {name, link.name});
    }
  }
}

}  // namespace moldau::linker
