namespace GrainDb.Silo.Clustering.Servers;

/// <summary>
/// The SQL of the membership table in PostgreSQL. Orleans' provider has no SQL of its own. It reads its queries from
/// the table <c>OrleansQuery</c>, and fixes only their keys, parameters (<c>@DeploymentId</c> is the cluster) and
/// column names.
/// <para>
/// Each change is one statement. It raises the cluster's version, if that is still the one that the caller has read,
/// and only then changes a silo's row. Of two changes on one version, the second waits for the cluster's row and then
/// finds another version.
/// </para>
/// </summary>
internal static class PostgresQueries
{
    /// <summary>Creates missing tables. <see cref="PostgresMembership"/> adds the queries.</summary>
    public const string Tables = """
        CREATE TABLE IF NOT EXISTS OrleansQuery (QueryKey text PRIMARY KEY, QueryText text NOT NULL);
        CREATE TABLE IF NOT EXISTS graindb_cluster (cluster text PRIMARY KEY, version integer NOT NULL);
        CREATE TABLE IF NOT EXISTS graindb_silo (
            cluster text REFERENCES graindb_cluster ON DELETE CASCADE,
            address text,
            port integer,
            generation integer,
            name text NOT NULL,
            host text NOT NULL,
            gateway_port integer NOT NULL,
            status integer NOT NULL,
            suspicions text,
            started timestamptz NOT NULL,
            heartbeat timestamptz NOT NULL,
            PRIMARY KEY (cluster, address, port, generation));
        """;

    private const string OneSilo =
        "s.cluster = @DeploymentId AND s.address = @Address AND s.port = @Port AND s.generation = @Generation";

    /// <summary>
    /// For a cluster without silos this returns one row with the version, whose other columns are null.
    /// </summary>
    private const string Members = """
        SELECT c.version AS Version, s.address AS Address, s.port AS Port, s.generation AS Generation,
            s.name AS SiloName, s.host AS HostName,
            s.gateway_port AS ProxyPort, s.status AS Status, s.suspicions AS SuspectTimes,
            s.started AS StartTime, s.heartbeat AS IAmAliveTime
        FROM graindb_cluster c LEFT JOIN graindb_silo s ON
        """;

    /// <summary>3 is Orleans' number for Active.</summary>
    private const string IsActive = "status = 3";

    public static IReadOnlyDictionary<string, string> ByKey { get; } =
        new Dictionary<string, string>
        {
            ["MembershipReadAllKey"] = $"{Members} s.cluster = c.cluster WHERE c.cluster = @DeploymentId",
            ["MembershipReadRowKey"] = $"{Members} {OneSilo} WHERE c.cluster = @DeploymentId",
            ["InsertMembershipVersionKey"] = """
                WITH made AS (INSERT INTO graindb_cluster VALUES (@DeploymentId, 0) ON CONFLICT DO NOTHING RETURNING 1)
                SELECT EXISTS (SELECT FROM made)
                """,
            ["InsertMembershipKey"] = $"""
                WITH changed AS (
                    UPDATE graindb_cluster SET version = version + 1
                    WHERE cluster = @DeploymentId AND version = @Version
                        AND NOT EXISTS (SELECT FROM graindb_silo s WHERE {OneSilo})
                    RETURNING cluster),
                made AS (
                    INSERT INTO graindb_silo
                        (cluster, address, port, generation, name, host, gateway_port, status, started, heartbeat)
                    SELECT cluster, @Address, @Port, @Generation, @SiloName, @HostName, @ProxyPort, @Status,
                        @StartTime, @IAmAliveTime
                    FROM changed
                    RETURNING 1)
                SELECT EXISTS (SELECT FROM made)
                """,
            ["UpdateMembershipKey"] = $"""
                WITH changed AS (
                    UPDATE graindb_cluster SET version = version + 1
                    WHERE cluster = @DeploymentId AND version = @Version
                        AND EXISTS (SELECT FROM graindb_silo s WHERE {OneSilo})
                    RETURNING cluster),
                written AS (
                    UPDATE graindb_silo s SET status = @Status, suspicions = @SuspectTimes, heartbeat = @IAmAliveTime
                    FROM changed WHERE s.cluster = changed.cluster AND {OneSilo}
                    RETURNING 1)
                SELECT EXISTS (SELECT FROM written)
                """,
            ["UpdateIAmAlivetimeKey"] = $"UPDATE graindb_silo s SET heartbeat = @IAmAliveTime WHERE {OneSilo}",
            ["DeleteMembershipTableEntriesKey"] = "DELETE FROM graindb_cluster WHERE cluster = @DeploymentId",
            ["CleanupDefunctSiloEntriesKey"] =
                "DELETE FROM graindb_silo WHERE cluster = @DeploymentId AND heartbeat < "
                + $"@IAmAliveTime AND NOT {IsActive}",
            ["GatewaysQueryKey"] = """
                SELECT address AS Address, gateway_port AS ProxyPort, generation AS Generation
                FROM graindb_silo WHERE cluster = @DeploymentId AND status = @Status AND gateway_port > 0
                """,
        };
}
