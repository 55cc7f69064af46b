using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace GrainDb.Silo.Tests.Folders;

/// <summary>
/// Which folders of a project use types of which others. Folders inside these are their chapters and do not count. It
/// is read from the source, because the compiled program does not show who uses a constant.
/// </summary>
internal sealed class FolderUses
{
    private readonly SortedDictionary<string, SortedDictionary<string, string>> _uses = new(StringComparer.Ordinal);

    /// <param name="assembly">Name of the project's assembly, whose internal types others may show it.</param>
    /// <param name="files">Source by path, relative to the project.</param>
    public FolderUses(string assembly, IEnumerable<(string Path, string Text)> files)
    {
        var references = ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!)
            .Split(Path.PathSeparator)
            .Where(path => Path.GetFileNameWithoutExtension(path) != assembly)
            .Select(path => MetadataReference.CreateFromFile(path));
        var compilation = CSharpCompilation.Create(
            assembly,
            files.Select(file => CSharpSyntaxTree.ParseText(file.Text, path: file.Path)),
            references,
            new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary, allowUnsafe: true)
        );
        // To ask the compiler about every name would take twice as long.
        var declared = compilation
            .SyntaxTrees.SelectMany(tree => tree.GetRoot().DescendantNodes())
            .Select(NameForOthers)
            .ToHashSet(StringComparer.Ordinal);
        foreach (var tree in compilation.SyntaxTrees)
        {
            var model = compilation.GetSemanticModel(tree);
            foreach (
                var name in tree.GetRoot()
                    .DescendantNodes()
                    .OfType<SimpleNameSyntax>()
                    .Where(name => declared.Contains(name.Identifier.Text))
            )
                Add(tree.FilePath, model.GetSymbolInfo(name));
        }
    }

    /// <summary>Every use: one example for each pair of folders.</summary>
    public IEnumerable<string> All => _uses.SelectMany(from => from.Value.Select(to => Describe(from.Key, to.Key)));

    /// <summary>A shortest cycle, one line for each of its uses; empty when there is none.</summary>
    public IReadOnlyList<string> FindCycle() =>
        _uses.Keys.Select(FindCycle).Where(cycle => cycle.Count > 0).MinBy(cycle => cycle.Count) ?? [];

    /// <summary>
    /// The name under which other files find what is declared here: of a type or an extension method.
    /// </summary>
    private static string? NameForOthers(SyntaxNode node) =>
        node switch
        {
            BaseTypeDeclarationSyntax type => type.Identifier.Text,
            DelegateDeclarationSyntax type => type.Identifier.Text,
            MethodDeclarationSyntax { ParameterList.Parameters: [var first, ..] } method
                when first.Modifiers.Any(SyntaxKind.ThisKeyword) => method.Identifier.Text,
            _ => null,
        };

    private static string FolderOf(string path) =>
        path.Contains('/', StringComparison.Ordinal) ? path[..path.IndexOf('/', StringComparison.Ordinal)] : ".";

    private void Add(string path, SymbolInfo info)
    {
        var symbol = info.Symbol ?? info.CandidateSymbols.FirstOrDefault();
        if (
            (symbol as INamedTypeSymbol ?? symbol?.ContainingType)?.OriginalDefinition
            is not { DeclaringSyntaxReferences: [var declaration, ..] } type
        )
            return;
        var (from, to) = (FolderOf(path), FolderOf(declaration.SyntaxTree.FilePath));
        if (from == to)
            return;
        if (!_uses.TryGetValue(from, out var used))
            _uses.Add(from, used = new(StringComparer.Ordinal));
        used.TryAdd(to, $"{Path.GetFileName(path)} uses {type.Name}");
    }

    private string Describe(string from, string to) => $"{from} -> {to}: {_uses[from][to]}";

    private IReadOnlyList<string> FindCycle(string start)
    {
        var cameFrom = new Dictionary<string, string>(StringComparer.Ordinal);
        var queue = new Queue<string>([start]);
        while (queue.TryDequeue(out var folder))
        {
            foreach (var next in _uses.TryGetValue(folder, out var used) ? used.Keys : Enumerable.Empty<string>())
            {
                if (cameFrom.TryAdd(next, folder))
                    queue.Enqueue(next);
            }
        }

        var cycle = new List<string>();
        for (var to = start; cameFrom.TryGetValue(to, out var from) && (cycle.Count == 0 || to != start); to = from)
            cycle.Insert(0, Describe(from, to));
        return cycle;
    }
}
