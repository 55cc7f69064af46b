using System.CommandLine;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;
using GrainDb.Client;

namespace GrainDb.Cli.Data;

/// <summary>A verb that works on keys of one keyspace.</summary>
internal abstract class KeyspaceVerb : Verb
{
    private readonly Option<string> _keyspace = OptionTypes.Keyspace();
    private readonly Option<bool> _key64 = OptionTypes.Flag(
        "--key64",
        "Keys and prefixes on this command line are base64, for bytes that are not text."
    );

    protected KeyspaceVerb(string name, string description)
        : base(name, description)
    {
        Add(_keyspace);
        Add(_key64);
    }

    protected static Argument<string> KeyArgument() => new("KEY") { Description = "The key." };

    protected static Argument<string?> PrefixArgument() =>
        new("PREFIX") { Description = "Only keys that begin with this.", Arity = ArgumentArity.ZeroOrOne };

    protected static Option<string> AsOfOption() =>
        OptionTypes.Text("--as-of", "TIME", "Read the past: a version, or a time like 2030-01-31T12:00:00Z.");

    protected string KeyspaceName(VerbContext context) =>
        context.Get(_keyspace) is { Length: > 0 } name ? name : throw new VerbException("--keyspace is empty.");

    protected Keyspace<Blob> Keyspace(VerbContext context) => context.Connection.Client.Keyspace(KeyspaceName(context));

    /// <summary>Reads a key or a prefix of the command line. Null is the empty prefix.</summary>
    protected Key ToKey(VerbContext context, string? text) =>
        context.Get(_key64) ? new Key(Values.FromBase64(text ?? "", "The key")) : new Key(text ?? "");

    protected VerbException No(VerbContext context, Key key, string why) =>
        new($"The key '{Shown.Key(key.Bytes)}' of the keyspace '{KeyspaceName(context)}' {why}.", ExitCode.No);
}
