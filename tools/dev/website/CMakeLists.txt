# The manual as a website, also in headless Chromium.
braid_python_test(website.build build_site_test.py ARGS Build)
braid_python_test(website.browser build_site_test.py FULL ARGS Browser)
