using System.Data.Common;
using GrainDb.Grains.Node;
using GrainDb.Membership.Starting;
using Npgsql;

namespace GrainDb.Silo.Clustering.Servers;

/// <summary>Connects to the PostgreSQL server with the membership table, and creates the table.</summary>
internal static class PostgresMembership
{
    /// <summary>Number of the advisory lock for creating the tables: "graindb" in ASCII.</summary>
    private const long CreationLock = 0x67726169_6E6462;

    /// <summary>Connects by the connection string, but checks the server's certificate like all outgoing TLS.</summary>
    public static NpgsqlDataSource Connect(string connection)
    {
        var source = new NpgsqlDataSourceBuilder(connection);
        source.UseSslClientAuthenticationOptionsCallback(tls =>
            tls.CertificateChainPolicy = OutgoingTls.Options.CertificateChainPolicy
        );
        return source.Build();
    }

    /// <summary>Checks that the server answers, and creates the tables if needed.</summary>
    /// <exception cref="StartRefusedException">The server does not answer, or has an incompatible table.</exception>
    public static async Task PrepareAsync(string connection, CancellationToken cancellationToken)
    {
        NpgsqlConnectionStringBuilder parts;
        try
        {
            parts = new NpgsqlConnectionStringBuilder(connection);
        }
        catch (Exception exception) when (exception is ArgumentException or FormatException or OverflowException)
        {
            throw MembershipServer.Unreadable(
                "postgres",
                "Host=db.internal;Database=graindb;Username=graindb;Password=..."
            ); // the exception's message can contain a part of the password
        }

        try
        {
            await using var source = Connect(connection);
            await using var open = await source.OpenConnectionAsync(cancellationToken);
            await CreateTablesAsync(open, cancellationToken);
        }
        catch (Exception exception)
            when (exception
                    is DbException
                        or ArgumentException
                        or InvalidOperationException
                        or NotSupportedException
                        or IOException
                        or TimeoutException
            )
        {
            throw MembershipServer.Unusable(
                $"PostgreSQL server {parts.Host}:{parts.Port}",
                exception is PostgresException refused ? refused.MessageText : null,
                exception
            );
        }
    }

    /// <summary>Creates the tables, unless they exist already, also those of Orleans' own scripts.</summary>
    private static async Task CreateTablesAsync(NpgsqlConnection open, CancellationToken cancellationToken)
    {
        if (await HasQueriesAsync(open, cancellationToken))
            return;
        await using var transaction = await open.BeginTransactionAsync(cancellationToken);
        await using (
            var creationLock = new NpgsqlCommand("SELECT pg_advisory_xact_lock($1)", open)
            {
                Parameters = { new() { Value = CreationLock } },
            }
        )
            await creationLock.ExecuteNonQueryAsync(cancellationToken);
        if (await HasQueriesAsync(open, cancellationToken))
            return; // another starting node has created them
        await using (var tables = new NpgsqlCommand(PostgresQueries.Tables, open))
            await tables.ExecuteNonQueryAsync(cancellationToken);
        foreach (var (key, text) in PostgresQueries.ByKey)
        {
            await using var query = new NpgsqlCommand("INSERT INTO OrleansQuery VALUES ($1, $2)", open)
            {
                Parameters =
                {
                    new() { Value = key },
                    new() { Value = text },
                },
            };
            await query.ExecuteNonQueryAsync(cancellationToken);
        }

        await transaction.CommitAsync(cancellationToken);
    }

    /// <summary>
    /// Whether the table has all queries. If it has only some, Orleans' scripts of an earlier version created it, and
    /// only its migration scripts can add the others.
    /// </summary>
    private static async Task<bool> HasQueriesAsync(NpgsqlConnection open, CancellationToken cancellationToken)
    {
        // Read the catalog directly. Functions that look up a name can return a cached result from before this session
        // got the lock.
        await using (
            var table = new NpgsqlCommand(
                "SELECT EXISTS (SELECT FROM pg_class WHERE relname = 'orleansquery' AND pg_table_is_visible(oid))",
                open
            )
        )
        {
            if (await table.ExecuteScalarAsync(cancellationToken) is not true)
                return false;
        }

        var wanted = PostgresQueries.ByKey.Keys.ToArray();
        await using var keys = new NpgsqlCommand(
            "SELECT QueryKey::text FROM OrleansQuery WHERE QueryKey = ANY ($1)",
            open
        )
        {
            Parameters = { new() { Value = wanted } },
        };
        await using var found = await keys.ExecuteReaderAsync(cancellationToken);
        var missing = wanted.ToHashSet();
        while (await found.ReadAsync(cancellationToken))
            missing.Remove(found.GetString(0));
        if (missing.Count is 0 || missing.Count == wanted.Length)
            return missing.Count == 0;
        throw new InvalidOperationException(
            $"the table OrleansQuery lacks {string.Join(", ", missing.Order())}: "
                + "run the migration scripts of Orleans' clustering, or name an empty database"
        );
    }
}
