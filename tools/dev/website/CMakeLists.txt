# The manual as a website, also in headless Chromium.
braid_python_test(website.build build_site_test.py SYSTEM_PYTHON ARGS Build)
braid_python_test(website.browser build_site_test.py SYSTEM_PYTHON FULL ARGS Browser)
