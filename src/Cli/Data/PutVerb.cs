using System.CommandLine;
using System.Text;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;
using GrainDb.Client;
using GrainDb.Client.Http;

namespace GrainDb.Cli.Data;

internal sealed class PutVerb : KeyspaceVerb
{
    private readonly Argument<string> _key = KeyArgument();
    private readonly Argument<string?> _value = new("VALUE")
    {
        Description = "The value. Default: --file, else standard input.",
        Arity = ArgumentArity.ZeroOrOne,
    };
    private readonly Option<string> _file = OptionTypes.Text("--file", "FILE", "Store the bytes of this file.");
    private readonly Option<string> _type = OptionTypes.Text(
        "--content-type",
        "TYPE",
        "The media type. Default: JSON for an object or array, else text or binary."
    );
    private readonly Option<TimeSpan?> _ttl = OptionTypes.TimeToLive(
        "--ttl",
        "The key disappears after this time, like 15m or 7d. Or keep its expiry, or never."
    );
    private readonly Option<string> _lease = OptionTypes.Text(
        "--lease",
        "ID",
        "The key disappears when this lease ends."
    );
    private readonly Option<string> _ifVersion = OptionTypes.IfVersion();
    private readonly Option<bool> _ifAbsent = OptionTypes.Flag("--if-absent", "Only if the key does not exist.");
    private readonly Option<string> _level = LevelOption.Create();

    public PutVerb()
        : base(
            "put",
            """
            Store a value.
            Prints the new version, in a strong keyspace. Exit code 1: the condition does not hold.
            Example: graindb put greeting hello --ttl 15m
            """
        )
    {
        Add(_key);
        Add(_value);
        Add(_file);
        Add(_type);
        Add(_ttl);
        Add(_lease);
        Add(_ifVersion);
        Add(_ifAbsent);
        Add(_level);
    }

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var (key, ttl, ifVersion, ifAbsent) = (
            ToKey(context, context.Get(_key)),
            context.Get(_ttl),
            context.Get(_ifVersion),
            context.Get(_ifAbsent)
        );
        if (ifAbsent && ifVersion is not null)
            throw new VerbException("Give --if-absent or --if-version, not both.");
        var lease = context.Get(_lease);
        if (lease is not null && ttl is not null)
            throw new VerbException("Give --lease or --ttl, not both.");
        var value = await ReadValueAsync(context, cancellationToken);
        var keyspace = lease is null ? Keyspace(context) : Keyspace(context).WithLease(LeaseIds.Check(lease));
        var level = await context.ReadLevelAsync(_level, keyspace.Name, cancellationToken);
        if (!ifAbsent && lease is null && (ttl == Ttl.Keep || (ttl is null && ifVersion is not null)))
            await RequireChoiceAsync(context, keyspace.Name, key, ttl, cancellationToken);
        string? version = null;
        if (ifAbsent)
            version = await keyspace.TryAddAsync(key, value, ttl, cancellationToken)
                ?? throw No(context, key, "exists already");
        else if (ifVersion is not null)
            version = await keyspace.TryUpdateAsync(key, value, ifVersion, ttl, cancellationToken)
                ?? throw No(context, key, $"does not have the version {ifVersion}");
        else if (lease is null && await context.Connection.IsEventualAsync(keyspace.Name, cancellationToken))
            await context
                .Connection.Client.EventualKeyspace(keyspace.Name)
                .AtOrDefault(level)
                .ReplaceAsync(key, value, ttl, cancellationToken);
        else
            version = await keyspace.PutAsync(key, value, ttl, cancellationToken);
        context.Output.Result(new { version }, version ?? "Stored.");
        return ExitCode.Success;
    }

    /// <summary>
    /// Who changes a version, or asks to keep the expiry, expects that the key still ends. The put reports any failure
    /// of this read.
    /// </summary>
    private static async Task RequireChoiceAsync(
        VerbContext context,
        string keyspace,
        Key key,
        TimeSpan? ttl,
        CancellationToken cancellationToken
    )
    {
        var read = Call.Harmless(HttpMethod.Get, key.PathBelow("/v1/kv", keyspace));
        var found = await context.Connection.SendAsync(read, cancellationToken);
        if (found.LeaseDigest is { } lease)
            throw new VerbException(
                $"The key belongs to lease {lease}, and would stay for ever after this put. "
                    + "Give its --lease, or take it out with --ttl never or a duration."
            );
        if (found.ExpiresAt is not null && ttl is null)
            throw new VerbException(
                "The key expires, and would stay for ever after this put. Give --ttl keep, --ttl never or a duration."
            );
    }

    private async Task<Blob> ReadValueAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var (text, file) = (context.Get(_value), context.Get(_file));
        if (text is not null && file is not null)
            throw new VerbException("Give a value or --file, not both.");
        var bytes = text is null
            ? await context.ReadInputAsync(file, Values.MaxBytes, cancellationToken)
            : Encoding.UTF8.GetBytes(text);
        // `put key $UNSET` in a script must not wipe the value.
        if (text is null && file is null && bytes.Length == 0)
            throw new VerbException(
                "There is no value, and standard input is empty. To store an empty value, give \"\" or --file -."
            );
        var type = context.Get(_type);
        var value = new Blob(bytes, type ?? Values.GuessType(bytes));
        if (type is null || Values.IsJsonType(type))
            WarnOfEncoding(context.Output, value);
        return value;
    }

    private static void WarnOfEncoding(Output output, Blob value)
    {
        if (Values.FindOddJsonEncoding(value.Bytes.Span) is not { } encoding)
            return;
        output.Note(
            $"Warning: the value is JSON in {encoding}, which many programs cannot read. "
                + $"It keeps its bytes, and gets the type {value.MediaType}."
        );
        output.Note(
            "To convert it, save it as UTF-8 without a byte-order mark. In Windows PowerShell: "
                + """[IO.File]::WriteAllText("$pwd/new.json", (Get-Content -Raw old.json))"""
        );
    }
}
