<!-- The library of Jenkins' GitHub plugins, for integrations.test.js. -->
<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>devflow</groupId>
  <artifactId>integrations</artifactId>
  <version>1</version>
  <dependencies>
    <dependency>
      <groupId>org.kohsuke</groupId>
      <artifactId>github-api</artifactId>
      <version>1.330</version>
    </dependency>
  </dependencies>
</project>
