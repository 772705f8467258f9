PACKAGE=org.example:own
PLACEHOLDERS="s/GROUP/org.example/; s/ARTIFACT/own/; s/VERSION/$VERSION/"

pom() {
    echo "<project><modelVersion>4.0.0</modelVersion><groupId>org.example</groupId><artifactId>$1</artifactId>
        <version>$VERSION</version><packaging>pom</packaging>$2</project>"
}

publish() {
    pom "$2" >pom.xml
    upload --upload-file pom.xml "$1/org/example/$2/$VERSION/$2-$VERSION.pom"
}

prepare() {
    export MAVEN_OPTS="-Duser.home=$HOME -XX:TieredStopAtLevel=1"
    mkdir ~/.m2
    mirror="<mirrors><mirror><id>world</id><mirrorOf>central</mirrorOf><url>$PUBLIC</url></mirror></mirrors>"
    echo "<settings>$mirror$(snippet 'Set up')</settings>" >~/.m2/settings.xml
}

# Maven downloads an imported POM without any plugin.
resolve() {
    dependency="<groupId>org.example</groupId><artifactId>$1</artifactId><version>$VERSION</version><type>pom</type><scope>import</scope>"
    pom app "$(snippet Install)<dependencyManagement><dependencies><dependency>$dependency</dependency></dependencies></dependencyManagement>" >pom.xml
    mvn -B validate
    ls ~/.m2/repository/org/example/"$1"/*/*.pom
}

install_own() { resolve own; }
install_public() { resolve other; }
