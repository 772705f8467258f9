// Runs a Neo4j server with authentication on a free loopback port, until its standard input ends.
// It prints its HTTP address. The only argument is the password of the user neo4j.

import java.nio.file.Path;
import java.util.Map;

import org.neo4j.configuration.GraphDatabaseSettings;
import org.neo4j.harness.Neo4j;
import org.neo4j.harness.Neo4jBuilders;

class Server {
    public static void main(String[] arguments) throws Exception {
        var builder = Neo4jBuilders.newInProcessBuilder(Path.of("").toAbsolutePath())
            .withConfig(GraphDatabaseSettings.auth_enabled, true)
            .withConfig(GraphDatabaseSettings.udc_enabled, false);
        try (Neo4j neo4j = builder.build()) {
            neo4j.databaseManagementService().database("system").executeTransactionally(
                "ALTER USER neo4j SET PASSWORD $password CHANGE NOT REQUIRED", Map.of("password", arguments[0]));
            System.out.println("listening on " + neo4j.httpURI());
            System.in.read();
        }
    }
}
