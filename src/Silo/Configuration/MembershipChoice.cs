namespace GrainDb.Silo.Configuration;

/// <summary>The membership table that the nodes share.</summary>
internal abstract record MembershipChoice
{
    private MembershipChoice() { }

    /// <summary>The text of the setting, without secrets.</summary>
    public abstract string Redacted { get; }

    /// <summary>The nodes keep the table themselves, and talk to each other over TLS.</summary>
    public sealed record Own : MembershipChoice
    {
        public override string Redacted => "own";
    }

    /// <summary>A directory that the processes of one host share.</summary>
    public sealed record InDirectory(string Directory) : MembershipChoice
    {
        public override string Redacted => $"file:{Directory}";
    }

    /// <summary>Orleans' ADO.NET clustering on PostgreSQL.</summary>
    public sealed record InPostgres(string ConnectionString) : MembershipChoice
    {
        public override string Redacted => "postgres:***";

        public override string ToString() => Redacted;
    }

    /// <summary>Orleans' Redis clustering.</summary>
    public sealed record InRedis(string ConnectionString) : MembershipChoice
    {
        public override string Redacted => "redis:***";

        public override string ToString() => Redacted;
    }
}
