#pragma once

#include <boost/json/fwd.hpp>
#include <string>

#include "tools/bench/site/site_result.h"

namespace braid::bench {

/// One run of the site, as both `braid bench` and `braid compare` show it.
std::string site_text(const SiteResult& site);
boost::json::object site_json(const SiteResult& site);

}  // namespace braid::bench
