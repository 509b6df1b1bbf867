<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="conform http://catalog.example" tests="7" failures="1" errors="1" skipped="2" time="4.321">
  <testsuite name="server" tests="2" failures="0" errors="0" skipped="0" time="3.000">
    <testcase name="lifetime" classname="conform.server" time="1.500"></testcase>
    <testcase name="lifetime-java" classname="conform.server" time="1.500">
      <system-out>the lifetime is &#34;P1W&#34;</system-out>
    </testcase>
  </testsuite>
  <testsuite name="createTable" tests="4" failures="1" errors="1" skipped="1" time="6.000">
    <testcase name="replay" classname="conform.createTable" time="1.500">
      <system-out>a remark</system-out>
    </testcase>
    <testcase name="concurrent" classname="conform.createTable" time="1.500">
      <failure type="must" message="8 concurrent requests get &lt;b&gt;different&lt;/b&gt; responses">Requests with the same key change the catalog at most once (rest-catalog-open-api.yaml, parameter Idempotency-Key)&#xA;https://github.com/apache/iceberg/blob/ce1ce419f9/open-api/rest-catalog-open-api.yaml#L2289&#xA;POST /v1/namespaces/conform_x_1a/tables key 019ad9a4-0000-7000-8000-000000000001 (request 1): 200 {&#34;name&#34;:&#34;&lt;script&gt;&#34;}&#xA;POST /v1/namespaces/conform_x_1a/tables key 019ad9a4-0000-7000-8000-000000000001 (request 2): 409, Retry-After 1&#xA;POST /v1/namespaces/conform_x_1a/tables key 019ad9a4-0000-7000-8000-000000000001 (request 3): no response within 30s&#xA;</failure>
    </testcase>
    <testcase name="refusal" classname="conform.createTable" time="1.500">
      <error type="must" message="GET /v1/namespaces failed: 500">Successes and deterministic 4xx responses are stored and replayed (rest-catalog-open-api.yaml, parameter Idempotency-Key)&#xA;https://github.com/apache/iceberg/blob/ce1ce419f9/open-api/rest-catalog-open-api.yaml#L2289&#xA;</error>
    </testcase>
    <testcase name="etag" classname="conform.createTable" time="1.500">
      <skipped message="the response has no ETag"></skipped>
    </testcase>
  </testsuite>
  <testsuite name="dropView" tests="1" failures="0" errors="0" skipped="1" time="1.500">
    <testcase name="replay" classname="conform.dropView" time="1.500">
      <skipped message="the server does not advertise the operation"></skipped>
    </testcase>
  </testsuite>
  <testsuite name="clean-up" tests="0" failures="0" errors="0" skipped="0" time="0.000">
    <system-out>Not removed: namespace conform_x_1a: 500 Internal Server Error&#xA;</system-out>
  </testsuite>
</testsuites>
