<!-- The libraries of the Neo4j server that `./dev clients neo4j` starts. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>devflow</groupId><artifactId>neo4j-test</artifactId><version>1</version>
  <dependencies><dependency><groupId>org.neo4j.test</groupId><artifactId>neo4j-harness</artifactId><version>5.26.30</version></dependency></dependencies>
</project>
