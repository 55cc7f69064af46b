using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace GrainDb.Silo.Tests.Upgrades;

/// <summary>
/// The C# that programs may be compiled against, read from built assemblies without running them. Each line is one
/// thing that a program relies on: a type and its assembly, a base type or an interface, a field, a method, an
/// accessor, or which members a type of the program must implement. Overrides have no line, because a call binds to the
/// method that they override.
/// </summary>
internal static class PublicCSharp
{
    /// <summary>
    /// Namespaces and types whose C# is promised. So is that of every type of ours that a promised signature names.
    /// </summary>
    private static readonly string[] Promised =
    [
        "GrainDb.Interfaces",
        "GrainDb.Engine.Ring",
        "GrainDb.Engine.Time",
        "GrainDb.Engine.Wal",
        "GrainDb.Engine.Mvcc",
        "GrainDb.Engine.Eventual",
        "GrainDb.Engine.Sagas",
        "GrainDb.Grains.Hosting.GrainDbNode",
        "GrainDb.Api.GrainDbApi",
    ];

    private static readonly SymbolDisplayFormat Format = new(
        typeQualificationStyle: SymbolDisplayTypeQualificationStyle.NameAndContainingTypesAndNamespaces,
        genericsOptions: SymbolDisplayGenericsOptions.IncludeTypeParameters
            | SymbolDisplayGenericsOptions.IncludeTypeConstraints
            | SymbolDisplayGenericsOptions.IncludeVariance,
        memberOptions: SymbolDisplayMemberOptions.IncludeAccessibility
            | SymbolDisplayMemberOptions.IncludeModifiers
            | SymbolDisplayMemberOptions.IncludeRef
            | SymbolDisplayMemberOptions.IncludeType
            | SymbolDisplayMemberOptions.IncludeContainingType
            | SymbolDisplayMemberOptions.IncludeParameters
            | SymbolDisplayMemberOptions.IncludeConstantValue,
        delegateStyle: SymbolDisplayDelegateStyle.NameAndSignature,
        parameterOptions: SymbolDisplayParameterOptions.IncludeExtensionThis
            | SymbolDisplayParameterOptions.IncludeModifiers
            | SymbolDisplayParameterOptions.IncludeType
            | SymbolDisplayParameterOptions.IncludeName
            | SymbolDisplayParameterOptions.IncludeDefaultValue,
        kindOptions: SymbolDisplayKindOptions.IncludeMemberKeyword | SymbolDisplayKindOptions.IncludeTypeKeyword,
        miscellaneousOptions: SymbolDisplayMiscellaneousOptions.UseSpecialTypes
    );

    /// <summary>
    /// Lists what the assemblies in a directory have, which also holds all others that they need, except those of the
    /// framework.
    /// </summary>
    public static IReadOnlyList<string> List(string directory)
    {
        var framework = ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator);
        var files = framework
            .Concat(Directory.GetFiles(directory, "*.dll"))
            .ToLookup(Path.GetFileName)
            .Select(named => named.Last());
        var compilation = CSharpCompilation.Create(
            "listing",
            references: files.Select(file => MetadataReference.CreateFromFile(file))
        );
        var homes = compilation
            .SourceModule.ReferencedAssemblySymbols.Where(assembly =>
                assembly.Name.StartsWith("GrainDb.", StringComparison.Ordinal)
            )
            .SelectMany(
                assembly => VisibleTypes(assembly.GlobalNamespace).Concat(assembly.GetForwardedTypes()),
                (assembly, type) => (Type: type, Assembly: assembly.Name)
            )
            .ToLookup(home => home.Type, home => home.Assembly, SymbolEqualityComparer.Default);

        var types = new HashSet<INamedTypeSymbol>(SymbolEqualityComparer.Default);
        var found = new Queue<INamedTypeSymbol>(homes.Select(home => (INamedTypeSymbol)home.Key!).Where(IsPromised));
        while (found.TryDequeue(out var type))
        {
            if (!types.Add(type))
                continue;
            var named = BaseTypes(type)
                .Concat(VisibleMembers(type))
                .SelectMany(symbol => symbol.ToDisplayParts(Format));
            foreach (
                var other in named
                    .Select(part => part.Symbol?.OriginalDefinition)
                    .OfType<INamedTypeSymbol>()
                    .Where(homes.Contains)
            )
                found.Enqueue(other);
        }

        return [.. types.OrderBy(Name, StringComparer.Ordinal).SelectMany(type => Lines(type, homes[type]))];
    }

    private static IEnumerable<string> Lines(INamedTypeSymbol type, IEnumerable<string> assemblies)
    {
        var modifiers = type switch
        {
            { TypeKind: not TypeKind.Class } => "",
            { IsStatic: true } => "static ",
            { IsAbstract: true } => "abstract ",
            { IsSealed: true } => "sealed ",
            _ => "",
        };
        var declaration =
            $"{SyntaxFacts.GetText(type.DeclaredAccessibility)} {modifiers}{type.ToDisplayString(Format)}";
        var open = type.GetMembers()
            .Where(member => member is IMethodSymbol { IsAbstract: true })
            .Select(member => member.Name)
            .Order(StringComparer.Ordinal);
        return assemblies
            .Select(assembly => $"{declaration} in {assembly}")
            .Concat(
                type.TypeKind == TypeKind.Interface && !IsGrain(type)
                    ? [$"{Name(type)} leaves to be implemented: {string.Join(", ", open)}"]
                    : []
            )
            .Concat(BaseTypes(type).Select(other => $"{Name(type)} : {Name(other)}").Order(StringComparer.Ordinal))
            .Concat(
                VisibleMembers(type).Select(member => member.ToDisplayString(Format)).Order(StringComparer.Ordinal)
            );
    }

    /// <summary>Only GrainDb implements its grains: they may get more methods.</summary>
    private static bool IsGrain(INamedTypeSymbol type) =>
        type.AllInterfaces.Any(other => Name(other) == "Orleans.IGrain");

    private static bool IsPromised(INamedTypeSymbol type) =>
        Promised.Any(promised =>
            Name(type) == promised || Name(type).StartsWith(promised + ".", StringComparison.Ordinal)
        );

    private static string Name(ITypeSymbol type) => type.ToDisplayString(SymbolDisplayFormat.CSharpErrorMessageFormat);

    private static IEnumerable<INamedTypeSymbol> VisibleTypes(INamespaceOrTypeSymbol parent) =>
        parent
            .GetMembers()
            .OfType<INamespaceOrTypeSymbol>()
            .Where(member => member is INamespaceSymbol || IsVisible(member))
            .SelectMany(member => VisibleTypes(member).Concat(member is INamedTypeSymbol type ? [type] : []));

    private static IEnumerable<ITypeSymbol> BaseTypes(INamedTypeSymbol type)
    {
        if (type.TypeKind is TypeKind.Enum or TypeKind.Delegate)
            return type.EnumUnderlyingType is { } underlying ? [underlying] : [];
        var interfaces = type.AllInterfaces.AsEnumerable<ITypeSymbol>();
        for (var above = type.BaseType; above is { SpecialType: SpecialType.None }; above = above.BaseType)
            interfaces = interfaces.Append(above);
        return interfaces;
    }

    private static IEnumerable<ISymbol> VisibleMembers(INamedTypeSymbol type) =>
        type.TypeKind == TypeKind.Delegate
            ? []
            : type.GetMembers()
                .Where(member => member is IFieldSymbol or IMethodSymbol && IsVisible(member) && !member.IsOverride);

    private static bool IsVisible(ISymbol symbol) =>
        symbol.DeclaredAccessibility
            is Accessibility.Public
                or Accessibility.Protected
                or Accessibility.ProtectedOrInternal;
}
